import { setMaxListeners } from 'node:events';
import type { ServedNode } from '../slots/node-schedule.ts';
import { getSlotRun, type ServedSlot } from '../slots/slot-work.ts';
import { createRunQueue } from '../slots/turns.ts';
import { createCopyLoop } from './copy-loop.ts';
import { runDeliveryLoop } from './delivery-loop.ts';
import { createEvidenceLoop } from './evidence-loop.ts';
import { createMonitorLoop } from './monitor-loop.ts';
import { runNodeLoop } from './node-loop.ts';
import type { ServePorts } from './ports.ts';
import { startStartupCheck } from './startup-check.ts';
import { createRepeatableEvent } from './waiting.ts';

/** Serves until `signal` aborts. Rejects with its reason after everything has stopped. */
export async function runScheduler(
  nodes: readonly ServedNode[],
  ports: ServePorts,
  signal: AbortSignal,
): Promise<never> {
  const end = new AbortController();
  // Lift the listener limit, because every node's loop adds abort listeners to this signal.
  setMaxListeners(0, end.signal);
  const abortAllLoops = () => end.abort(signal.reason);
  if (signal.aborted) abortAllLoops();
  signal.addEventListener('abort', abortAllLoops, { once: true });
  const queue = createRunQueue(nodes, ports.clock, ports.pause);
  const monitor = createMonitorLoop(ports, queue, end.signal);
  const sealed = createRepeatableEvent();
  const names = nodes.map(({ name }) => name);
  const evidence = createEvidenceLoop(names, ports, end.signal, monitor.request);
  const copies = createCopyLoop(names, ports, queue, end.signal, (copied) => {
    for (const { node } of copied) evidence.request(node);
    monitor.request();
  });
  const onSlotEnded = (served: ServedSlot) => {
    if (getSlotRun(served.end) !== undefined) copies.request(served);
    evidence.request(served.node);
    monitor.request(true);
    if (getSlotRun(served.end)?.outcome === 'sealed') sealed.fire();
  };
  const startupCheck = startStartupCheck(ports, end.signal);
  await startupCheck.ready;
  const loops = [
    ...nodes.map((node) => runNodeLoop(node, ports, queue, end.signal, onSlotEnded)),
    copies.run(),
    evidence.run(),
    ...[ports.audit, ports.dryRuns].map((job) => runHourlyLoop(job, ports, end.signal, monitor.request)),
    runRetiredNodeLoop(ports, end.signal, monitor.request),
    runDeliveryLoop(ports, sealed, end, monitor.request),
    monitor.run(startupCheck.ended, copies.requestMissing),
  ];
  // If one loop ends, all end. Wait for all of them.
  await Promise.allSettled(loops.map((loop) => loop.catch((error: unknown) => end.abort(error))));
  // Sends nothing more, but waits until what the receivers have accepted is stored.
  await ports.alarms.flush(end.signal);
  signal.removeEventListener('abort', abortAllLoops);
  throw end.signal.reason;
}

/** The first look comes soon, but after the backups and copies that were due at the start. */
const FIRST_AUDIT_SECONDS = 600;

/** Looks every hour whether a job is due. It runs beside the copies and tests, so that none delays another. */
async function runHourlyLoop(
  job: ServePorts['audit' | 'dryRuns'],
  { pause }: ServePorts,
  signal: AbortSignal,
  onNews: () => void,
): Promise<void> {
  for (let seconds = FIRST_AUDIT_SECONDS; job !== undefined; seconds = 3600) {
    await pause(seconds, signal);
    if (await job(signal)) onNews();
  }
}

/** Starts before the first audit, which expects the copies. A long read of a retired node delays no other work. */
async function runRetiredNodeLoop(
  { retired, pause }: ServePorts,
  signal: AbortSignal,
  onNews: () => void,
): Promise<void> {
  for (let seconds = FIRST_AUDIT_SECONDS / 2; retired !== undefined; seconds = 3600) {
    await pause(seconds, signal);
    await retired.copy(signal);
    if (await retired.readBack(signal)) onNews();
  }
}
