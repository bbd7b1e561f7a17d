import { formatIsoSeconds } from '#core/names.ts';
import { COMPARED_POSITION, RESTARTED_AT, RESTORED_AT } from '#core/restore/notes/databases.ts';
import type { StepCheck } from '#core/restore/steps.ts';
import { byHand, cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import { GENERATION_ROLES, isOfEndedGeneration, isOutOfService } from '#core/sets/generations.ts';
import { isOrderOnly, type Reading } from '#core/sets/positions.ts';
import type { Context } from '../../shared/context.ts';
import type { RunState, Step } from '../contracts/recovery.ts';
import { checkDeploymentUp } from '../deployment/control.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import { openRestoredDatabases } from '../deployment/node.ts';
import { restoresOnlyOwnRecords } from '../deployment/partial-stop.ts';
import { isDoneByHand } from '../shared/confirmations.ts';
import { ignoreOutOfReach } from '../shared/unread.ts';

export const hasPositions = ({ protocol }: RecoveredNode): boolean => protocol.laws.length > 0;

export interface Position {
  readonly id: string;
  readonly role: string;
  readonly identity: string;
  readonly reading: Reading;
  /** How many counters it has. */
  readonly counters: number;
  /** Of all counters, so it grows whenever one does. */
  readonly sum: bigint;
  /** Of the newest event that it has processed, in milliseconds since 1970. Undefined if the database has no times. */
  readonly time: number | undefined;
}

export async function readPositions(ctx: Context, node: RecoveredNode): Promise<Position[]> {
  const { read, processed } = node.protocol.positions;
  const positions: Position[] = [];
  const databases = openRestoredDatabases(ctx, node.ledger.ordering?.addWitnesses(node) ?? node);
  const own = databases.filter(isCantonNode);
  // An app also advances by reading what its participant had before the loss.
  for (const database of own.length > 0 ? own : databases) {
    const { component, role } = database;
    const facts = await database.readPositions();
    const reading = read(role, facts);
    if (reading.status !== 'known') continue;
    const { counters } = reading;
    const received = counters.flatMap(({ unit, value }) => (unit === 'microseconds' ? value : []));
    const eventTime = processed?.role === role && received.length > 0 ? processed.read(facts) : reading.eventTime;
    const times = eventTime === undefined ? received : [eventTime];
    positions.push({
      id: `${node.name}/${component}`,
      role,
      identity: reading.identity ?? '',
      reading,
      counters: counters.length,
      sum: counters.reduce((sum, { value }) => sum + BigInt(value), 0n),
      time: times.length === 0 ? undefined : Math.max(0, ...times.map(Number)) / 1000,
    });
  }
  return positions;
}

export const isCantonNode = ({ role }: { readonly role: string }): boolean =>
  ['participant', 'mediator', 'sequencer'].includes(role);

/** Passes `seen` on. If it makes the run start the node again, the events so far do not show that it is connected. */
export function noteRestart({ ctx, notes }: RunState, { name }: RecoveredNode, seen: StepCheck): StepCheck {
  if (seen.state === 'not-done') notes.set(RESTARTED_AT, name, ctx.clock.now());
  return seen;
}

/** Participants and sequencers get an event when they connect, but a mediator only from a transaction. */
const movesWhenIdle = (part: { readonly role: string }): boolean => isCantonNode(part) && part.role !== 'mediator';

/** Undefined also if a person has started the node another way, which its deployment may not see. */
export const checkDeployed = async (
  run: RunState,
  { name, keepsOthersRunning }: RecoveredNode,
): Promise<StepCheck | undefined> =>
  keepsOthersRunning === true || isDoneByHand(run, `start-${name}`) ? undefined : checkDeploymentUp(run.ctx, name);

/** The time of the restore, or of the last restart since. `NaN` before the positions were compared. */
export function getStartTime({ notes }: RunState, { name }: RecoveredNode): number {
  const restoredAt = notes.get(RESTORED_AT)?.getTime() ?? Number.NaN;
  const restartedAt = notes.get(RESTARTED_AT, name)?.getTime() ?? restoredAt;
  return Math.max(restoredAt, restartedAt);
}

/** The other recovered participants, which show the live generation. Empty if no part of the node has a generation. */
async function readOtherParticipants(
  ctx: Context,
  node: RecoveredNode,
  all: readonly RecoveredNode[],
): Promise<Reading[]> {
  if (!node.parts.some(({ role }) => GENERATION_ROLES.includes(role))) return [];

  const readings: Reading[] = [];
  for (const other of all.filter(({ name }) => name !== node.name)) {
    const parts = other.parts.filter(({ role }) => role === 'participant');
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the other node's own step reports a database that is out of reach
    const positions = (await readPositions(ctx, { ...other, parts }).catch(ignoreOutOfReach)) ?? [];
    readings.push(...positions.map(({ reading }) => reading));
  }
  return readings;
}

/** Done when each database has an event from after the start. A node that only replays older ones may still crash. */
async function checkMoving(run: RunState, node: RecoveredNode, all: readonly RecoveredNode[]): Promise<StepCheck> {
  const { ctx, notes } = run;
  const deployed = await checkDeployed(run, node);
  if (deployed?.state === 'not-done') return deployed;

  const ordering = (await node.ledger.ordering?.check(run, node)) ?? DONE;
  if (ordering.state !== 'done') return ordering;

  const positions = await readPositions(ctx, node);
  if (positions.every(({ reading }) => isOrderOnly(reading))) return cannotTell('its positions cannot be read');
  const since = getStartTime(run, node);
  const readings = positions.map(({ reading }) => reading);
  const withMembers = [...readings, ...(await readOtherParticipants(ctx, node, all))];
  for (const { id, role, reading, sum, time } of positions) {
    if (isOrderOnly(reading) || isOutOfService(reading, readings) || isOfEndedGeneration(reading, withMembers))
      continue;
    if (!notes.has(COMPARED_POSITION, id)) return cannotTell(`the position of ${id} before its start is not known`);
    if (time !== undefined && time > since) continue;
    if (role === 'mediator') {
      if (all.some(({ parts }) => parts.some(movesWhenIdle))) continue;
      return cannotTell(`${id} has no new event. On an idle network, only its /health shows that it is connected`);
    }
    const before = notes.get(COMPARED_POSITION, id) ?? 0n;
    if (sum <= before) return notDone(`${id} has nothing new since the restore`);
    if (time !== undefined)
      return { ...notDone(`${id} is catching up, and has reached ${formatIsoSeconds(time)}`), progress: String(time) };
  }
  return DONE;
}

export const describeUnseenMediators = (nodes: readonly RecoveredNode[]): string[] =>
  nodes
    .filter(({ parts }) => parts.some(({ role }) => role === 'mediator'))
    .map(({ name }) => `Only a transaction, such as health.ping, shows that the mediator of ${name} confirms again.`);

export function buildMovingSteps(node: RecoveredNode, all: readonly RecoveredNode[]): Step[] {
  if (!hasPositions(node) || restoresOnlyOwnRecords(node)) return [];
  return [
    {
      id: `moving-${node.name}`,
      title: `Wait until ${node.name} resumes processing`,
      action: 'wait',
      directions: [
        byHand('if the node makes no progress, read its log', 'it may not be connected, or may lack a DAR or key'),
      ],
      check: (run) => checkMoving(run, node, all),
      endsOutage: true,
      isSkippable: true,
    },
  ];
}
