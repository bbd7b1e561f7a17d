import { type ComponentName, toInstant } from '#core/names.ts';
import type { CaptureOrder, Captures } from '#core/ports.ts';
import { assertBackupAllowed } from '#core/restore/backup-guard.ts';
import type { ProbeResult } from '#core/sets/probed.ts';
import { EndReceipt, PredecessorNotEnded, StartReceipt } from '#core/sets/receipts.ts';
import type { Run, Ticket } from '#core/sets/run.ts';
import { findSharedSnapshot, sortIntoWaves } from '#core/sets/waves.ts';
import { SnapshotInProgress } from '#core/snapshots/rds.ts';
import type { QueuedCapture } from '#core/snapshots/turns.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { ProtocolOrdering } from '#protocols/protocol.ts';
import { getAttemptPrefix, getReceiptKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent, readDocument } from '#vault/logs/documents.ts';
import { confirmLease, type LeasePorts } from '#vault/records/leases.ts';
import { buildBackupGuardFromRestoreLog } from '#vault/sets/backup-guard.ts';
import type { startCapture } from './contract.ts';
import { buildNextTurn, findCapturesAhead, type TurnPorts } from './turns.ts';

export interface StartCapturePorts extends LeasePorts, TurnPorts {
  readonly captures: Captures;
  readonly lookupProtocol: (name: string) => ProtocolOrdering;
  /** Asks the node's probe. Resolves to undefined if the component has none. */
  readonly inspect?: (order: CaptureOrder) => Promise<ProbeResult | undefined>;
}

export async function run(
  { ticket, components, state }: InputOf<typeof startCapture>,
  ports: StartCapturePorts,
): Promise<OutputOf<typeof startCapture>> {
  await confirmLease(ports, ticket);
  const turn = state?.startCapture?.turn;
  const waitBehind = (ahead: QueuedCapture[]) => ({
    handle: '',
    turn: buildNextTurn(ticket, ahead, turn, ports.clock.now()),
  });

  // Only the first in the queue asks RDS and the probe.
  const ahead = turn === undefined ? [] : await findCapturesAhead(ticket, turn.ahead, ports);
  if (ahead.length > 0) return waitBehind(ahead);

  try {
    return { handle: await startComponent(ticket, components, ports) };
  } catch (error) {
    if (state === undefined || !(error instanceof SnapshotInProgress)) throw error;
    return waitBehind([]);
  }
}

/** Resolves to the capture's handle. */
async function startComponent(
  ticket: Ticket,
  components: Run['components'],
  ports: StartCapturePorts,
): Promise<string> {
  const predecessors = await requireFinishedPredecessors(ticket, components, ports);
  const order = { ...ticket, predecessors, prefix: getAttemptPrefix(ticket.node, ticket.slot, ticket.fence) };
  const { network, node, slot, fence, component } = ticket;
  // Check all components, so that the run's first capture already fails if a restore blocks any of them.
  assertBackupAllowed(node, await buildBackupGuardFromRestoreLog(ports.vault, node), (name) => {
    const part = components.find((each) => each.component === name);
    return part && ports.captures.source({ ...order, component: part.component, role: part.role }).at;
  });
  // Written before the first byte, so this receipt proves that the capture began after its predecessors ended.
  await putDocumentIfAbsent(
    ports.vault,
    getReceiptKey(ticket, component, 'start'),
    StartReceipt.parse({
      format: 'ledgerhold/receipt-start/1',
      network,
      node,
      slot,
      fence,
      component,
      predecessors,
      startedAt: toInstant(ports.clock.now()),
      source: ports.captures.source(order),
    }),
  );
  const selected = await selectCaptureOrder(order, ticket, components, ports);
  const probed = await ports.inspect?.(order);
  return ports.captures.start({ ...selected, ...(probed && { probed }) });
}

/**
 * Returns the capture order of the first component on the same RDS instance, whose snapshot includes this database.
 * Returns the component's own order if there is no such component, or if that snapshot is taken too early.
 */
async function selectCaptureOrder(
  order: CaptureOrder,
  ticket: Ticket,
  components: Run['components'],
  ports: StartCapturePorts,
): Promise<CaptureOrder> {
  const { captures, lookupProtocol } = ports;
  if (captures.sharesSnapshots !== true || captures.source(order).kind !== 'rds') return order;
  const sources = new Map(
    components.map(({ component, role }) => [component, captures.source({ ...order, component, role }).at]),
  );
  const plan = sortIntoWaves(components, lookupProtocol(ticket.protocol));
  const { owner, missed } = findSharedSnapshot(order.component, plan, sources);
  const role = components.find(({ component }) => component === owner)?.role;
  if (owner === order.component || missed.length > 0 || role === undefined) return order;
  const predecessors = await requireFinishedPredecessors({ ...ticket, component: owner, role }, components, ports);
  return { ...order, component: owner, role, predecessors };
}

/**
 * Returns the components that must be captured before this one. Throws if the run omits a required component, because
 * that could hide a predecessor.
 */
function requirePredecessors(
  component: ComponentName,
  components: Run['components'],
  protocol: ProtocolOrdering,
): readonly ComponentName[] {
  for (const [role, { required }] of Object.entries(protocol.roles)) {
    if (!required || components.some((each) => each.role === role)) continue;
    throw new PredecessorNotEnded(
      `${component} cannot start: the run has no ${role}, which ${protocol.title} needs`,
      'Run the whole backup: a part of it cannot become a backup.',
    );
  }
  return sortIntoWaves(components, protocol).predecessors[component] ?? [];
}

/** Confirms from the receipts in the vault that all predecessors have ended, without relying on the workflow. */
async function requireFinishedPredecessors(
  ticket: Ticket,
  components: Run['components'],
  { vault, lookupProtocol, captures }: StartCapturePorts,
): Promise<StartReceipt['predecessors']> {
  const finished: StartReceipt['predecessors'] = [];
  const protocol = lookupProtocol(ticket.protocol);
  for (const component of requirePredecessors(ticket.component, components, protocol).toSorted()) {
    const end = await readDocument(vault, getReceiptKey(ticket, component, 'end'), EndReceipt);
    if (end === undefined) {
      throw new PredecessorNotEnded(
        `${ticket.component} cannot start: ${component} has not ended in attempt ${ticket.fence} of the backup for ${ticket.slot}`,
        'Run the whole backup again. Never start its steps by hand in another order.',
      );
    }
    await captures.attest(end.value);
    finished.push({ component, end: end.sha256 });
  }
  return finished;
}
