import type { Recovery } from '#core/checks/findings.ts';
import { advise, DEPLOY } from '#core/checks/remedy.ts';
import { type CheckFinding, toFailFinding } from '#core/checks/results.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import {
  findOwnGeneration,
  type Generation,
  listGenerations,
  listNotStarted,
  parseGeneration,
  selectLatestGenerations,
} from '#core/sets/generations.ts';
import { listStillGenerations, selectRelatedCaptures } from '#core/sets/ledger-time.ts';
import { getReadingIfKnown, type KnownReading } from '#core/sets/positions.ts';
import { getObservedReading, type ObservedCapture } from '#core/sets/probed.ts';
import { omitSubject } from '#core/text/subject.ts';
import { ColdObject } from '#core/vault.ts';
import { waitAtMost } from '#io/async/time-limit.ts';
import { mapNodes } from '../access/concurrency.ts';
import { UnknownFormat } from '../logs/documents.ts';
import type { SetStatus } from '../sets/status.ts';
import type { CheckedNode, InspectorPorts, NodeBackups, NodeSchedule } from './ports.ts';
import type { Candidates } from './sets.ts';

interface GenerationPorts extends Pick<InspectorPorts, 'readLivePositions'> {
  readonly nodes: readonly CheckedNode[];
  readSchedule(node: CheckedNode): Promise<NodeSchedule | undefined>;
  readBackups(node: CheckedNode): Promise<NodeBackups>;
}

interface Database {
  /** `<node>/<component>`. */
  readonly id: string;
  readonly role: string;
  readonly reading: KnownReading | undefined;
  /** A Splice validator's reading names no synchronizer, but its receipt does. */
  readonly noted?: string | undefined;
}

/** The roles whose databases name their generation. */
const CHECKED_ROLES = ['mediator', 'sequencer'];

/** Fails if a node backs up a synchronizer, but not the generation from which the known participants read. */
export async function checkLiveGenerations(node: CheckedNode, inspector: GenerationPorts): Promise<CheckFinding[]> {
  if ((await inspector.readSchedule(node))?.enabled === false) return [];

  const { usable } = await inspector.readBackups(node);
  const own = listDatabases(usable?.set);
  if (!own.some(({ reading }) => findOwnGeneration(reading) !== undefined)) return [];

  const stored = [...own, ...(await readOtherNodes(node, inspector))];
  const running = await readRunningDatabases(inspector);
  const current = [...running, ...stored.filter(({ id }) => !running.some((each) => each.id === id))];
  const participants = current.filter(({ role }) => role === 'participant');
  const manifest = usable?.set?.manifest;
  const awaitsSuccessor = manifest !== undefined && listNotStarted(manifest).length > 0;

  return selectLatestGenerations(participants.flatMap(listFollowedGenerations)).flatMap((live): CheckFinding[] => {
    const roles = CHECKED_ROLES.filter((role) => isRoleMissing(role, live, own, stored));
    if (roles.length === 0) return [];

    const text = `${node.name}: the live synchronizer has serial ${live.serial}, but ${usable?.id} has no ${roles.join(' or ')} of it (${live.id})`;
    const backUp = `\`ledgerhold backup --node ${node.name}\``;
    const isConfigured =
      running.length === 0 ? awaitsSuccessor : !roles.some((role) => isRoleMissing(role, live, own, current));
    if (isConfigured)
      return [{ ...toFailFinding('GENERATION_NOT_BACKED_UP', text, `Run ${backUp}.`), endsWithBackup: true }];

    const lines = formatComponents(roles, live, own);
    const remedy = advise`Add these lines to the \`components\` of ${node.name}, with the addresses of the new databases: ${lines}.${DEPLOY} Then run ${backUp}. See docs/protocols/synchronizer.md.`;
    return [{ ...toFailFinding('GENERATION_MISSING', text, remedy), occurrence: 'GENERATION_MISSING' }];
  });
}

/** A backup without the live generation does not bring the synchronizer back. */
export function addMissingGenerations(recovery: Recovery, missing: readonly CheckFinding[]): Recovery {
  if (missing.length === 0) return recovery;

  const { backup: _, lossSeconds: __, ...rest } = recovery;
  const reasons = missing.map(({ text }) => omitSubject(text, recovery.node));
  return { ...rest, restorable: 'no', reason: reasons.join('; ') };
}

/** Another node's damaged or archived documents are left out, because its own checks report them. */
const unlessUnusable = <T>(reading: Promise<T>) =>
  reading.catch(ignoreError(ColdObject, UnknownFormat)).catch(ignoreViolation);

/** Reads the other nodes' newest sound backups only if a mediator or sequencer of `set` stands still. */
export async function readRelatedCaptures(set: SetStatus, others: readonly Candidates[]): Promise<ObservedCapture[]> {
  const still = listStillGenerations([...set.receipts.values()]);
  if (still.length === 0) return [];

  const readCaptures = async (sets: Candidates): Promise<ObservedCapture[]> => {
    for await (const { status, rejection } of sets) if (rejection === undefined) return [...status.receipts.values()];
    return [];
  };
  const found = await mapNodes(others, (sets) => unlessUnusable(readCaptures(sets)));
  const captures = found.flatMap((each) => each ?? []);
  return selectRelatedCaptures(still, captures);
}

function listDatabases(set: SetStatus | undefined): Database[] {
  return (set?.manifest?.components ?? []).flatMap(({ component, role }) => {
    const end = set?.receipts.get(component);
    if (end === undefined) return [];
    const reading = getReadingIfKnown(getObservedReading(end));
    return [{ id: `${end.node}/${component}`, role, reading, noted: end.notes['synchronizers'] }];
  });
}

async function readOtherNodes(node: CheckedNode, inspector: GenerationPorts): Promise<Database[]> {
  const others = inspector.nodes.filter(({ name, kind }) => name !== node.name && kind === 'sets');
  const backups = await mapNodes(others, (each) => unlessUnusable(inspector.readBackups(each)));
  return backups.flatMap((each) => listDatabases(each?.usable?.set));
}

/** Silent databases must not keep the vault's checks from answering, and `restore plan` gives those ten seconds. */
const LIVE_TIMEOUT_MS = 5000;

/** The databases that answer and name a generation. */
async function readRunningDatabases({ readLivePositions }: GenerationPorts): Promise<Database[]> {
  if (readLivePositions === undefined) return [];

  const positions = await waitAtMost(readLivePositions(), LIVE_TIMEOUT_MS);
  return [...(positions ?? [])].flatMap(([id, { reading }]) =>
    reading.status === 'known' && listGenerations(reading).length > 0 ? [{ id, role: reading.role, reading }] : [],
  );
}

const listFollowedGenerations = ({ reading, noted = '' }: Database): Generation[] => [
  ...listGenerations(reading),
  ...noted.split(' ').flatMap((id) => parseGeneration(id) ?? []),
];

/** A successor has its predecessor's identity, so it is also recognized in another node of the config. */
function isRoleMissing(role: string, live: Generation, own: readonly Database[], all: readonly Database[]): boolean {
  const ofRole = own.filter((each) => each.role === role);
  const generations = ofRole.map(({ reading }) => findOwnGeneration(reading));
  const isBackedUp = generations.some((each) => each?.synchronizer === live.synchronizer);
  if (!isBackedUp || generations.includes(undefined)) return false;

  // A participant in another node may have missed the upgrade, or its backup may be from before it.
  const hasParticipant = own.some((each) => each.role === 'participant');
  const identities = ofRole.map(({ reading }) => reading?.identity);

  return !all.some(({ reading }) => {
    const generation = findOwnGeneration(reading);
    if (generation?.synchronizer !== live.synchronizer || !identities.includes(reading?.identity)) return false;
    return hasParticipant ? generation.serial === live.serial : generation.serial >= live.serial;
  });
}

function formatComponents(roles: readonly string[], { serial }: Generation, own: readonly Database[]): string {
  const format = (role: string, reads = ''): string =>
    `\`${role}-${serial}: { role: ${role}, ${reads}postgres: { url: URL } }\``;
  const lines = roles.map((role) => format(role)).join(', ');
  if (!roles.includes('sequencer')) return lines;

  const orderer = format('cantonbft', `reads: sequencer-${serial}, `);
  return own.some(({ role }) => role === 'cantonbft')
    ? `${lines}, ${orderer}. The old orderer needs \`reads\` too`
    : `${lines} and, if the orderer has its own database, ${orderer}`;
}
