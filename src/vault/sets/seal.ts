import { canonicalBytes } from '../../core/canonical.ts';
import { defineError } from '../../core/errors.ts';
import { type Fence, Instant, setId } from '../../core/names.ts';
import type { Clock, Signer } from '../../core/ports.ts';
import { proveOrder } from '../../core/proof.ts';
import { isAbsence } from '../../core/sets/absent-identities.ts';
import { Manifest } from '../../core/sets/manifest.ts';
import { judge, lawsAmong, OrderViolated, type Verdict } from '../../core/sets/positions.ts';
import type { Run } from '../../core/sets/run.ts';
import { waves } from '../../core/sets/waves.ts';
import { type Vault, VaultUnavailable } from '../../core/vault.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { NotADocument, putSigned } from '../documents.ts';
import { manifestKey, receiptKey } from '../layout.ts';
import { manifestOfSlot, readHead, SETS } from '../links.ts';
import { attested, readReceipts, type StoredManifest, type StoredReceipts } from '../manifests.ts';
import { newestTakeover } from '../takeovers.ts';
import { publishKey } from '../trust.ts';
import { newestFirst } from './newest.ts';

/** The captures started further apart than the config allows. */
export const StaleSet = defineError('StaleSet', 'violation');

/** A node has another identity than in its newest set. */
export const IdentityChanged = defineError('IdentityChanged', 'refused');

/** A node has lost what its newest set has. */
export const SetShrunk = defineError(
  'SetShrunk',
  'refused',
  (node: string, fact: string, now: string, before: string) => [
    `${fact} of ${node} is only ${now}, but was ${before}; no set was sealed, because a restore would take it for the newest state`,
    'If this is a new node, restore the newest set into it first. If the rest is really not needed any more, run once with `--reason config-change`.',
  ],
);

interface SealPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly signer: Signer;
}

type Receipts = ReadonlyMap<string, StoredReceipts>;
type Unnumbered = Omit<Manifest, 'seq' | 'previous'>;

/**
 * Seals one attempt as a set: proves the order, judges the positions, signs the manifest and writes it as the node's
 * next one. If several calls seal the same slot, one wins and all return its manifest. `since` is the number of the
 * newest manifest when the slot was claimed; only later ones can belong to this slot. Rejects with `OrderViolated`,
 * `StaleSet`, `IdentityChanged`, `SetShrunk` or `ChainDamaged`; then there is no set.
 */
export async function sealManifest(
  run: Run,
  fence: Fence,
  since: number,
  protocol: Protocol,
  ports: SealPorts,
): Promise<StoredManifest> {
  const planned = waves(run.components, protocol);
  const receipts = await finishedReceipts(run, fence, planned.predecessors, ports.vault);
  const readings = run.components.map((each) => attested(each, receipts.get(each.component)?.end.value));
  const laws = lawsAmong(run.components, protocol.laws);
  const verdict = judge({ laws, sameIdentity: protocol.sameIdentity, readings, order: planned.order });
  refuseViolated(verdict);
  const spreadSeconds = spread(run, receipts);
  if (spreadSeconds > run.maxSpreadSeconds) throw tooSpread(run, spreadSeconds);
  const unnumbered: Unnumbered = {
    format: 'ledgerhold/manifest/1',
    network: run.network,
    node: run.node,
    protocol: run.protocol,
    slot: run.slot,
    fence,
    reason: run.reason,
    sealedAt: Instant.parse(ports.clock.now().toISOString()),
    spreadSeconds,
    waves: planned.waves.map((wave) => [...wave]),
    order: planned.order.map(([before, after]) => [before, after]),
    components: run.components.map((each) => cite(each, receipts)),
    verdict,
    facts: factsOf(receipts),
    signer: await publishKey(ports.vault, ports.signer),
  };
  const from = [...receipts.values()].map(({ start }) => start.value.source.at);
  return link(unnumbered, since, { from, losses: protocol.losses ?? {} }, ports);
}

/** Writes the manifest under the next free number. If that is taken, tries again after the new head. */
async function link(
  unnumbered: Unnumbered,
  since: number,
  captured: CapturedFrom,
  { vault, signer }: SealPorts,
): Promise<StoredManifest> {
  for (;;) {
    const own = await manifestOfSlot(vault, SETS, unnumbered, since);
    if (own !== undefined) return own;
    const head = await readHead(vault, SETS, unnumbered.node);
    await refuseOtherNode(unnumbered, captured, vault);
    const manifest = Manifest.parse({ ...unnumbered, seq: (head?.value.seq ?? 0) + 1, previous: head?.sha256 ?? null });
    const key = manifestKey(manifest.node, manifest.seq);
    const { won, sha256 } = await putSigned(vault, signer, key, manifest);
    if (won) return { key, value: manifest, sha256, bytes: canonicalBytes(manifest) };
  }
}

async function finishedReceipts(
  run: Run,
  fence: Fence,
  predecessors: Readonly<Record<string, readonly string[]>>,
  vault: Vault,
): Promise<Receipts> {
  const attempt = { network: run.network, node: run.node, slot: run.slot, fence };
  const pairs = new Map<string, Awaited<ReturnType<typeof readReceipts>>>();
  for (const { component } of run.components) {
    const keys = { start: receiptKey(attempt, component, 'start'), end: receiptKey(attempt, component, 'end') };
    pairs.set(component, await readReceipts(vault, keys));
  }
  const violations = proveOrder(attempt, predecessors, pairs);
  if (violations.length > 0) throw orderViolated(violations.map(({ text }) => text));
  return new Map([...pairs].flatMap(([name, { start, end }]) => (start && end ? [[name, { start, end }]] : [])));
}

function cite(named: Run['components'][number], receipts: Receipts) {
  const { component } = named;
  const pair = receipts.get(component);
  if (pair === undefined) throw orderViolated([`${component} has no receipts`]);
  const { start, end } = pair;
  return {
    ...named,
    start: { key: start.key, sha256: start.sha256 },
    end: { key: end.key, sha256: end.sha256 },
    artifacts: end.value.artifacts.map(({ key, size, sha256 }) => ({ key, size, sha256 })),
  };
}

/** Facts for restores and auditors, named `<component>.<name>`: versions, notes and identities. */
function factsOf(receipts: Receipts): Record<string, string> {
  return Object.fromEntries(
    [...receipts].flatMap(([component, { end }]) => {
      const { versions, notes, reading, artifacts } = end.value;
      const told = reading?.status === 'known' && !artifacts.some(isAbsence) ? reading.identity : null;
      const identity = told === null ? {} : { identity: told };
      return Object.entries({ ...versions, ...notes, ...identity }).map(([name, value]) => [
        `${component}.${name}`,
        value,
      ]);
    }),
  );
}

/** Identities do not count: they fit at any time, and those of an import are much younger than its dumps. */
function spread({ components }: Run, receipts: Receipts): number {
  const starts = components.flatMap(({ component, role }) => {
    const end = receipts.get(component)?.end.value;
    return end === undefined || role === 'identities' ? [] : [Date.parse(end.startedAt)];
  });
  return Math.max(0, Math.round((Math.max(...starts) - Math.min(...starts)) / 1000));
}

function refuseViolated(verdict: Verdict): void {
  if (verdict.status === 'violated') throw orderViolated(verdict.violations);
}

const orderViolated = (violations: readonly string[]) =>
  new OrderViolated(
    `no set was sealed: ${violations.join('; ')}`,
    'Do not restore from these files. Run the backup again; if it happens again, look for a second writer or a restored database.',
  );

const tooSpread = (run: Run, seconds: number) =>
  new StaleSet(
    `the captures of slot ${run.slot} started ${seconds} s apart; at most ${run.maxSpreadSeconds} s are allowed`,
    'Find the slow capture with `ledgerhold status`, or allow more with `maxSpread`.',
  );

/** A set in which a database could not be read tells nobody's identity; so many of them are looked past. */
const SETS_BACK = 50;

interface CapturedFrom {
  /** The addresses that were captured. */
  readonly from: readonly string[];
  readonly losses: NonNullable<Protocol['losses']>;
}

/** Holds identities, and numbers that show a loss, against the newest sets that have them. */
async function refuseOtherNode(
  { facts, reason, node }: Unnumbered,
  { from, losses }: CapturedFrom,
  vault: Vault,
): Promise<void> {
  const all = Object.entries(facts);
  // The wrong node is named as such, and not as one that has lost something.
  const open = new Map([
    ...all.filter(([fact]) => fact.endsWith('.identity')),
    ...all.filter(([fact]) => fact in losses),
  ]);
  let left = reason === 'config-change' ? 0 : SETS_BACK;
  for await (const { value: earlier } of newestFirst(vault, node)) {
    if (left-- <= 0 || open.size === 0) return;
    for (const [fact, now] of open) {
      const before = earlier.facts[fact];
      if (before === undefined) continue;
      const was = `${before} in ${setId(node, earlier.seq)}`;
      const isLoss = losses[fact];
      if (isLoss !== undefined) {
        // Also after a restore: one that was interrupted has put back only a part.
        if (isLoss(Number(now), Number(before))) throw new SetShrunk(node, fact, now, was);
      } else if (before !== now && !(await isRestored(node, earlier.sealedAt, from, vault))) {
        throw identityChanged(node, fact, now, was);
      }
      open.delete(fact);
    }
    // The identity was changed on purpose here. Older sets have another one.
    if (earlier.reason === 'config-change') return;
  }
}

/** Whether a restore since then has put the keys into the node that was captured now, which has an identity of its own. */
async function isRestored(node: string, since: string, from: readonly string[], vault: Vault): Promise<boolean> {
  try {
    const takeover = await newestTakeover(vault, node);
    return takeover !== undefined && takeover.at > since && from.includes(takeover.to);
  } catch (error) {
    // Who may not read these records has no proof, and a damaged one is none.
    if (error instanceof VaultUnavailable || error instanceof NotADocument) return false;
    throw error;
  }
}

const identityChanged = (node: string, fact: string, now: string, before: string) =>
  new IdentityChanged(
    `${fact} of ${node} is ${now}, but was ${before}`,
    'If the node was onboarded again on purpose, run once with `--reason config-change`. Otherwise the config names the wrong node.',
  );
