import * as z from 'zod';
import { ParticipantUnreadable } from './errors.ts';
import type { LedgerState } from './ledger-state.ts';
import { Message } from './message.ts';
import type { Row, TableReaders } from './table-scan.ts';
import { getUid, isInForce, PARTY_TO_PARTICIPANT, parseTransaction, TopologyStores } from './topology-stores.ts';

export const PERMISSIONS = ['unknown', 'submission', 'confirmation', 'observation'] as const;

/** An external party's public keys, each as Canton's `SigningPublicKey` in base64, and how many of them must sign. */
const SigningKeys = z.object({ threshold: z.number(), keys: z.array(z.string()) });
type SigningKeys = z.infer<typeof SigningKeys>;

/** A party's `PartyToParticipant` mapping on one synchronizer. */
export const Hosting = z.object({
  synchronizer: z.string(),
  serial: z.number(),
  threshold: z.number(),
  hosts: z.array(z.object({ participant: z.string(), permission: z.enum(PERMISSIONS) })),
  signingKeys: SigningKeys.optional(),
});
export type Hosting = z.infer<typeof Hosting>;

const PARTY_TO_KEY = 18;

/** The field with a party's signing keys, by the version of its `TopologyTransaction`. */
export const KEYS_FIELD: Readonly<Record<number, number>> = { 30: 6, 31: 4 };

interface Store {
  readonly synchronizer: string;
  readonly hostings: Map<string, Hosting>;
  /** By party: its deprecated `PartyToKeyMapping`, as a byte string, which takes less memory than a buffer. */
  readonly keyMappings: Map<string, string>;
}

/** Reads which parties the participant hosts from its synchronizers' topology stores. */
export class Topology {
  readonly readers: TableReaders;
  readonly #stores: TopologyStores<Store>;
  readonly #state: LedgerState;

  constructor(state: LedgerState) {
    this.#state = state;
    this.#stores = new TopologyStores<Store>(
      state,
      ({ synchronizer }) => ({ synchronizer, hostings: new Map(), keyMappings: new Map() }),
      (store, row) => this.#read(store, row),
    );
    this.readers = this.#stores.readers;
  }

  /** By party. The participant's own party needs no mapping, so its list may be empty. */
  listHostedParties(): Map<string, Hosting[]> {
    const parties = new Map<string, Hosting[]>([[this.#state.uid, []]]);
    for (const store of this.#stores.listCurrent()) {
      for (const [party, hosting] of store.hostings) {
        const signingKeys = hosting.signingKeys ?? parseKeyMapping(store.keyMappings.get(party));
        parties.getOrInsert(party, []).push({ ...hosting, ...(signingKeys && { signingKeys }) });
      }
    }
    return parties;
  }

  #read(store: Store, row: Row): void {
    const type = row.getInteger('transaction_type');
    if (!isInForce(row) || (type !== PARTY_TO_PARTICIPANT && type !== PARTY_TO_KEY)) return;

    const party = getUid(row);
    const instance = row.getBytes('instance');
    if (type === PARTY_TO_KEY) {
      store.keyMappings.set(party, parseTransaction(instance).mapping.getText(16, 'latin1'));
      return;
    }

    // The table has every party of the network.
    const { uid } = this.#state;
    const hosting = instance.includes(uid) ? parseHosting(store.synchronizer, instance) : undefined;
    const isHosted = party === uid || hosting?.hosts.some(({ participant }) => participant === `PAR::${uid}`) === true;
    if (hosting !== undefined && isHosted) store.hostings.set(party, hosting);
  }
}

export function parseHosting(synchronizer: string, instance: Buffer): Hosting {
  const { version, serial, mapping } = parseTransaction(instance);
  const keysField = KEYS_FIELD[version];
  if (keysField === undefined) throw new ParticipantUnreadable(`a party’s hosting has the unknown format ${version}`);

  const hosting = mapping.getMessage(9);
  const [keys] = hosting.listMessages(keysField);
  return {
    synchronizer,
    serial,
    threshold: hosting.getInteger(2),
    hosts: hosting.listMessages(3).map((host) => ({
      participant: `PAR::${host.getText(1)}`,
      permission: PERMISSIONS[host.getInteger(2)] ?? 'unknown',
    })),
    ...(keys && { signingKeys: { threshold: keys.getInteger(2), keys: keys.listTexts(1, 'base64') } }),
  };
}

function parseKeyMapping(bytes: string | undefined): SigningKeys | undefined {
  if (bytes === undefined) return undefined;
  const mapping = new Message('a party’s keys', Buffer.from(bytes, 'latin1'));
  return { threshold: mapping.getInteger(3), keys: mapping.listTexts(4, 'base64') };
}
