import { type ComponentName, Instant } from '../../src/core/names.ts';
import type { CaptureOrder, Captures } from '../../src/core/ports.ts';
import { assertMayBackUp } from '../../src/core/restore/backup-guard.ts';
import { EndReceipt, PredecessorNotEnded, StartReceipt } from '../../src/core/sets/receipts.ts';
import type { Run, Ticket } from '../../src/core/sets/run.ts';
import { findSharedSnapshot, waves } from '../../src/core/sets/waves.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { ProtocolOrdering } from '../../src/protocols/protocol.ts';
import { putDocument, readDocument } from '../../src/vault/documents.ts';
import { receiptKey, runPrefix } from '../../src/vault/layout.ts';
import { assertHeld, type LeasePorts } from '../../src/vault/leases.ts';
import { readBackupGuard } from '../../src/vault/sets/backup-guard.ts';
import type { startCapture } from './contract.ts';

export interface StartCapturePorts extends LeasePorts {
  readonly captures: Captures;
  readonly protocolNamed: (name: string) => ProtocolOrdering;
}

export async function run(
  { ticket, components }: InputOf<typeof startCapture>,
  ports: StartCapturePorts,
): Promise<OutputOf<typeof startCapture>> {
  await assertHeld(ports, ticket);
  const predecessors = await finishedPredecessors(ticket, components, ports);
  const order = { ...ticket, predecessors, prefix: runPrefix(ticket.node, ticket.slot, ticket.fence) };
  const { network, node, slot, fence, component } = ticket;
  // For all components, so that the first capture of a run refuses it.
  assertMayBackUp(node, await readBackupGuard(ports.vault, node), (name) => {
    const part = components.find((each) => each.component === name);
    return part && ports.captures.source({ ...order, component: part.component, role: part.role }).at;
  });
  // Written before the first byte, so this receipt proves that the capture began after its predecessors ended.
  await putDocument(
    ports.vault,
    receiptKey(ticket, component, 'start'),
    StartReceipt.parse({
      format: 'ledgerhold/receipt-start/1',
      network,
      node,
      slot,
      fence,
      component,
      predecessors,
      startedAt: Instant.parse(ports.clock.now().toISOString()),
      source: ports.captures.source(order),
    }),
  );
  return { handle: await ports.captures.start(await selectOrder(order, ticket, components, ports)) };
}

/**
 * The order of the first component on the same RDS instance, whose snapshot has this database too. The component's own
 * order if there is none, or if that snapshot is too early for it.
 */
async function selectOrder(
  order: CaptureOrder,
  ticket: Ticket,
  components: Run['components'],
  ports: StartCapturePorts,
): Promise<CaptureOrder> {
  const { captures, protocolNamed } = ports;
  if (captures.sharesSnapshots !== true || captures.source(order).kind !== 'rds') return order;
  const sources = new Map(
    components.map(({ component, role }) => [component, captures.source({ ...order, component, role }).at]),
  );
  const plan = waves(components, protocolNamed(ticket.protocol));
  const { owner, missed } = findSharedSnapshot(order.component, plan, sources);
  const role = components.find(({ component }) => component === owner)?.role;
  if (owner === order.component || missed.length > 0 || role === undefined) return order;
  const predecessors = await finishedPredecessors({ ...ticket, component: owner, role }, components, ports);
  return { ...order, component: owner, role, predecessors };
}

/**
 * The predecessors in the protocol's order. Refuses a run without a required component, because that could hide a
 * predecessor.
 */
function predecessorsOf(
  component: ComponentName,
  components: Run['components'],
  protocol: ProtocolOrdering,
): readonly ComponentName[] {
  for (const [role, { required }] of Object.entries(protocol.roles)) {
    if (!required || components.some((each) => each.role === role)) continue;
    throw new PredecessorNotEnded(
      `${component} cannot start: the run has no ${role}, which ${protocol.title} needs`,
      'Run the whole backup: a part of it cannot become a set.',
    );
  }
  return waves(components, protocol).predecessors[component] ?? [];
}

/** Checks in the vault that all predecessors have ended, whatever the workflow says. */
async function finishedPredecessors(
  ticket: Ticket,
  components: Run['components'],
  { vault, protocolNamed, captures }: StartCapturePorts,
): Promise<StartReceipt['predecessors']> {
  const finished: StartReceipt['predecessors'] = [];
  const protocol = protocolNamed(ticket.protocol);
  for (const component of predecessorsOf(ticket.component, components, protocol).toSorted()) {
    const end = await readDocument(vault, receiptKey(ticket, component, 'end'), EndReceipt);
    if (end === undefined) {
      throw new PredecessorNotEnded(
        `${ticket.component} cannot start: ${component} has not ended in attempt ${ticket.fence} at slot ${ticket.slot}`,
        'Run the whole backup again. Never start captures by hand in another order.',
      );
    }
    await captures.attest(end.value);
    finished.push({ component, end: end.sha256 });
  }
  return finished;
}
