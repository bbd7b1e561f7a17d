import { formatSetId } from '#core/names.ts';
import type { QueryFacts } from '#core/ports.ts';
import { getSetKeyFingerprints } from '#core/rotation/node-keys.ts';
import type { FactRow } from '#core/sets/facts.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Problem } from '../protocol.ts';
import { requireTableRows } from '../shared/tables.ts';
import { parseKeyMapping } from './announced-keys.ts';
import { getNotedKeyHistory } from './key-history.ts';
import { listDisabledMembers, MEMBER_QUERIES, readUnlessPositionUnclear } from './relations.ts';
import { getBackupSynchronizers } from './synchronizers.ts';
import {
  decodeBytea,
  isAccepted,
  isSynchronizerStore,
  OWNER_TO_KEY,
  queryStores,
  TOPOLOGY,
  TRUST_CERTIFICATE,
} from './topology.ts';
import { toLogicalSynchronizerId } from './upgrades.ts';

// A sequencer's database shows which members it no longer serves, and which keys it expects of the others.

const EXCLUDED_NOTE = 'excludedMembers';
const KEYS_NOTE = 'memberKeys';

/** Of a namespace or a fingerprint: the prefix `1220`, and as many digits as Canton's console shows. */
const KEPT_CHARS = 16;
const shorten = (id: string): string => id.replace(/1220[0-9a-f]{64}$/, (whole) => whole.slice(0, KEPT_CHARS));

/** The `operation` of a transaction that revokes its mapping. */
const REMOVE = '2';
const COLUMNS = 'transaction_type identifier namespace operation valid_until rejection_reason instance'.split(' ');

/** Empty unless the database is a sequencer's. */
export async function queryMemberNotes(query: QueryFacts): Promise<Record<string, string>> {
  const disabled = listDisabledMembers(await query(MEMBER_QUERIES));
  if (disabled === undefined) return {};

  const current = await queryCurrentTransactions(query);
  const departed = current
    .filter((row) => row['transaction_type'] === TRUST_CERTIFICATE && row['operation'] === REMOVE)
    .map(({ identifier, namespace }) => `PAR::${identifier}::${namespace}`);
  const excluded = [...new Set([...disabled, ...departed])].map(shorten).toSorted();

  // Every backup of a member has its first keys.
  const changed = current
    .flatMap((row) => parseKeyMapping(decodeBytea(row, 'instance')) ?? [])
    .filter(({ serial }) => serial > 1)
    .map(({ member, serial, keys }) =>
      [shorten(member), serial, ...keys.map((key) => shorten(key.fingerprint))].join(),
    );

  return {
    ...(excluded.length > 0 && { [EXCLUDED_NOTE]: excluded.join(' ') }),
    ...(changed.length > 0 && { [KEYS_NOTE]: changed.toSorted().join(' ') }),
  };
}

/** Empty if the synchronizer has more of them than a query returns. */
async function queryCurrentTransactions(query: QueryFacts): Promise<FactRow[]> {
  const stores = (await queryStores(query)).filter(({ string }) => isSynchronizerStore(string ?? ''));
  if (stores.length === 0) return [];

  const where = {
    store_id: stores.flatMap(({ id }) => id ?? []),
    transaction_type: [OWNER_TO_KEY, TRUST_CERTIFICATE],
    is_proposal: ['f'],
  };
  const facts = await query([{ table: TOPOLOGY, columns: COLUMNS, where }]);
  const rows = readUnlessPositionUnclear(() => requireTableRows(facts, TOPOLOGY)) ?? [];
  return rows.filter((row) => isAccepted(row) && row['valid_until'] === null);
}

interface NotedSequencer {
  readonly backup: string;
  readonly synchronizer: string;
  readonly excluded: readonly string[];
  /** Each has a member, the serial of its key mapping, and its keys. */
  readonly memberKeys: readonly string[][];
}

const listSequencers = ({ node, seq, components, facts }: Manifest): NotedSequencer[] =>
  components
    .filter(({ role }) => role === 'sequencer')
    .map(({ component }) => ({
      backup: formatSetId(node, seq),
      synchronizer: toLogicalSynchronizerId(facts[`${component}.historyScope`] ?? ''),
      excluded: facts[`${component}.${EXCLUDED_NOTE}`]?.split(' ') ?? [],
      memberKeys: facts[`${component}.${KEYS_NOTE}`]?.split(' ').map((each) => each.split(',')) ?? [],
    }));

/** Why the sequencers in `sources` would not serve a participant or mediator that is restored from `backup`. */
export const findRefusal = (backup: Manifest, sources: readonly Manifest[]): Problem | undefined =>
  findExclusion(backup, sources) ?? findMemberProblem(backup, sources, findLackingKey);

/** Like `findRefusal`, but only what no other backup and no key would change. */
export const findExclusion = (backup: Manifest, sources: readonly Manifest[]): Problem | undefined =>
  findMemberProblem(backup, sources, findMemberExclusion);

function findMemberProblem(
  backup: Manifest,
  sources: readonly Manifest[],
  find: (member: Member, all: readonly NotedSequencer[]) => Problem | undefined,
): Problem | undefined {
  const sequencers = sources.flatMap(listSequencers);

  for (const { component, role } of backup.components) {
    const identity = backup.facts[`${component}.identity`];
    if (identity === undefined || (role !== 'participant' && role !== 'mediator')) continue;

    const problem = find({ backup, component, id: shorten(identity) }, sequencers);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

interface Member {
  readonly backup: Manifest;
  readonly component: string;
  readonly id: string;
}

/** One sequencer of one of its synchronizers is enough to serve a member. */
function findMemberExclusion({ backup, component, id }: Member, all: readonly NotedSequencer[]): Problem | undefined {
  const own = getBackupSynchronizers(backup, component).map(toLogicalSynchronizerId);
  const sequencers = all.filter(({ synchronizer }) => own.includes(synchronizer));
  const areAllKnown = own.every((each) => sequencers.some(({ synchronizer }) => synchronizer === each));
  if (own.length === 0 || !areAllKnown || !sequencers.every(({ excluded }) => excluded.includes(id))) return undefined;

  const backups = [...new Set(sequencers.map((each) => each.backup))].join(' and ');
  return {
    text: `${backup.node}/${component}: its synchronizer would refuse it: in ${backups}, it is disabled or has left`,
    remedy: `No backup can rejoin that synchronizer. Onboard a new node, move a participant’s contracts to it (docs/protocols/canton-export.md), and back it up. If ${backup.node} is no longer needed, remove it from the config.`,
  };
}

function findLackingKey({ backup, component, id }: Member, all: readonly NotedSequencer[]): Problem | undefined {
  const { node, facts } = backup;
  const held = getSetKeyFingerprints(facts, component)?.map(shorten);
  // A recovery registers a later key in a KMS again.
  if (held === undefined || `${component}.kmsKeys` in facts) return undefined;

  const { serial: ownSerial = 1 } = getNotedKeyHistory(facts, component);
  for (const { backup: source, excluded, memberKeys } of all) {
    const [, serial, ...keys] = memberKeys.find(([member]) => member === id) ?? [];
    const lacking = keys.find((key) => !held.includes(key));
    if (lacking === undefined || Number(serial) <= ownSerial || excluded.includes(id)) continue;

    return {
      text: `${node}/${component}: it lacks the key ${lacking}…, which its synchronizer expects in ${source}`,
      remedy: `Run \`ledgerhold backup --node ${node}\`. If the node is lost, its recovery needs an export of that key.`,
    };
  }
  return undefined;
}
