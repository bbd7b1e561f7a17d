import type { CaptureOrder, Captures } from '#core/ports.ts';
import { CaptureFailed, defineCaptureFailure } from '#core/sets/receipts.ts';
import { type CaptureTracker, type DeployedSource } from './deployed-source.ts';
import { createFinishedCaptureTracker } from './lambda-captures.ts';

/** Trackers by kind of source, such as `identities`. */
export type CaptureTrackers = Readonly<Record<string, CaptureTracker>>;

/** The tracker kind (`end`) for any source whose capture is already complete when `start` returns. */
export const ENDED = 'ended';

export interface DeployedCapturesProps {
  readonly trackers: CaptureTrackers;
  /** Looks up where a node's component is captured from. Returns undefined if the component is not configured. */
  readonly findSource: (node: string, component: string) => DeployedSource | undefined;
}

export const NotInLambda = defineCaptureFailure('NotInLambda', 'usage');

/** Dispatches captures on AWS by kind of source. Handles have the form `<tracker kind> <tracker's handle>`. */
export function createCaptureDispatcher({ trackers, findSource }: DeployedCapturesProps): Captures {
  const requireSource = ({ node, component }: CaptureOrder): DeployedSource => {
    const found = findSource(node, component);
    if (found !== undefined) return found;
    throw new NotInLambda(
      `no source is deployed for ${component} of ${node}`,
      'Add it to the captures of LedgerBackup and deploy, or leave it out of the run.',
    );
  };
  return {
    ...combineCaptureTrackers(trackers),
    sharesSnapshots: true,
    source: (order) => {
      const { kind, at } = requireSource(order);
      return { kind, at };
    },
    start: async (order) => {
      const { kind, at, start, end = kind } = requireSource(order);
      if (start !== undefined) return `${end} ${await start(order)}`;
      throw new NotInLambda(
        `${order.component} of ${order.node} is a ${kind} source (${at}), and no Lambda can dump it`,
        'Back it up with `ledgerhold backup` on a machine that reaches it; its vault may be this bucket.',
      );
    },
  };
}

/** Routes each handle to the tracker of its kind. Needs no source configuration. */
export function combineCaptureTrackers(trackersByKind: CaptureTrackers): CaptureTracker {
  const trackers: CaptureTrackers = { ...trackersByKind, [ENDED]: createFinishedCaptureTracker() };
  const resolveHandle = (handle: string) => {
    const space = handle.indexOf(' ');
    const tracker = trackers[handle.slice(0, space)];
    if (tracker !== undefined) return { tracker, own: handle.slice(space + 1) };
    throw new CaptureFailed(
      `no capture has the handle ${handle.slice(0, 80)}`,
      'Run the whole backup again; states that you run by hand need the handle that the start returned.',
    );
  };
  return {
    poll: async (handle, waitSeconds) => {
      const { tracker, own } = resolveHandle(handle);
      return tracker.poll(own, waitSeconds);
    },
    finish: async (handle) => {
      const { tracker, own } = resolveHandle(handle);
      return tracker.finish(own);
    },
    attest: async (predecessor) => {
      for (const tracker of Object.values(trackers)) await tracker.attest(predecessor);
    },
  };
}
