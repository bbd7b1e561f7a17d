import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { pollUntilDefined } from '#test/support/processes.ts';
import { createOwnerKey, type OwnerKey } from '#test/support/sets/owner-keys.ts';
import type { Participant } from '../../canton/move/network.ts';
import { type Parties, type Site, select } from '../../canton/move/story.ts';
import { ADMIN_USER, SCAN_URL } from '../campaign/config.ts';
import { callUntilAccepted } from '../campaign/wallet-api.ts';

const EXTERNAL = 'v0/admin/external-party';
const RAW_KEY_BYTES = 32;
const HOUR_MS = 3_600_000;

const callExternal = <Json>(path: string, body?: object) =>
  callUntilAccepted<Json>(ADMIN_USER, `${EXTERNAL}/${path}`, body);

/** Onboards a party as the validator's API does, with a preapproval. Its key is in a mapping of its own. */
export async function onboardExternalParty(hint: string): Promise<[string, OwnerKey]> {
  const key = createOwnerKey();
  const publicKey = { public_key: key.der.subarray(-RAW_KEY_BYTES).toString('hex') };
  type Topology = { party_id: string; topology_txs: Record<'topology_tx' | 'hash', string>[] };
  const topology = await callExternal<Topology>('topology/generate', { party_hint: hint, ...publicKey });
  const signed = topology.topology_txs.map(({ hash, ...rest }) => ({ ...rest, signed_hash: key.sign(hash) }));
  await callExternal('topology/submit', { signed_topology_txs: signed, ...publicKey });

  const user = { user_party_id: topology.party_id };
  const proposal = await callExternal<object>('setup-proposal', user);
  type Prepared = Record<'transaction' | 'tx_hash', string>;
  const prepared = await callExternal<Prepared>('setup-proposal/prepare-accept', { ...proposal, ...user });
  const signature = { transaction: prepared.transaction, signed_tx_hash: key.sign(prepared.tx_hash) };
  await callExternal('setup-proposal/submit-accept', {
    submission: { party_id: topology.party_id, ...signature, ...publicKey },
  });
  return [topology.party_id, key];
}

/** Waits until the validator app has a wallet for the party, with coins. */
export async function waitForExternalCoins(party: string): Promise<void> {
  const probe = async () => {
    const balance = await callExternal<{ total_unlocked_coin: string }>(`balance?party_id=${party}`);
    return Number(balance.total_unlocked_coin) > 0 || undefined;
  };
  await pollUntilDefined(probe, `the coins of ${party}`, 1000);
}

/** The receiver needs a preapproval. */
export async function payFromWallet(user: string, receiver: string, amount: number): Promise<void> {
  const request = { receiver_party_id: receiver, amount: String(amount), deduplication_id: randomUUID() };
  await callUntilAccepted(user, 'v0/wallet/transfer-preapproval/send', request).catch((error: unknown) => {
    // The answer has no body.
    if (!(error instanceof SyntaxError)) throw error;
  });
}

/** Pays one coin from one of the sender's holdings, through the token standard. */
export async function spendCoin(
  { network }: Site,
  { owners, spent }: Parties,
  node: Participant,
  [sender, receiver]: readonly [string, string],
): Promise<void> {
  const [coin] = select(await network.listContracts(node), 'Amulet', sender);
  const dso = coin?.stakeholders.find((party) => party.startsWith('DSO::'));
  assert.ok(coin !== undefined && dso !== undefined, `${sender} must have a coin`);

  const factory = Buffer.from(await fetchTransferFactory(dso, sender, receiver)).toString('hex');
  await network.askSigned(`pay ${node} ${sender} ${dso} ${coin.id} ${receiver} ${factory}`, owners.get(sender));
  spent.add(coin.id);
}

async function fetchTransferFactory(dso: string, sender: string, receiver: string): Promise<string> {
  const empty = { values: {} };
  const transfer = {
    sender,
    receiver,
    amount: '1',
    instrumentId: { admin: dso, id: 'Amulet' },
    requestedAt: new Date().toISOString(),
    executeBefore: new Date(Date.now() + HOUR_MS).toISOString(),
    inputHoldingCids: [],
    meta: empty,
  };
  const choiceArguments = { expectedAdmin: dso, transfer, extraArgs: { context: empty, meta: empty } };
  const response = await fetch(`${SCAN_URL}/registry/transfer-instruction/v1/transfer-factory`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ choiceArguments, excludeDebugFields: true }),
  });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text;
}
