import type { CaptureOrder, Captures } from '../../core/ports.ts';
import { CaptureFailed, defineCaptureFailure } from '../../core/sets/receipts.ts';
import { endedCaptures } from './lambda-captures.ts';

/** The steps after `start` for one kind of source. The handle has all that they need. */
export type CaptureEnd = Pick<Captures, 'poll' | 'finish' | 'attest'>;

/** By the kind of source, such as `identities`. */
export type CaptureEnds = Readonly<Record<string, CaptureEnd>>;

/** The source of one component. */
export interface DeployedSource {
  readonly kind: string;
  /** Shown to people and in the receipt. Contains no secret. */
  readonly at: string;
  /** Like `Captures.start`. Absent if nothing on AWS can capture this source. */
  readonly start?: (order: CaptureOrder) => Promise<string>;
  /** The kind of the steps after `start`. Default: `kind`. */
  readonly end?: string;
}

/** The `end` of sources that `start` captures completely, whatever their kind. */
export const ENDED = 'ended';

export interface DeployedCapturesProps {
  readonly ends: CaptureEnds;
  /** Undefined if the component is not configured. */
  readonly sourceOf: (node: string, component: string) => DeployedSource | undefined;
}

export const NotInLambda = defineCaptureFailure('NotInLambda', 'usage');

/** Captures on AWS, by the kind of source. A handle is the kind of its end, a space, and the handle of that kind. */
export function deployedCaptures({ ends, sourceOf }: DeployedCapturesProps): Captures {
  const source = ({ node, component }: CaptureOrder): DeployedSource => {
    const found = sourceOf(node, component);
    if (found !== undefined) return found;
    throw new NotInLambda(
      `no source is deployed for ${component} of ${node}`,
      'Add it to the captures of LedgerBackup and deploy, or leave it out of the run.',
    );
  };
  return {
    ...captureEnds(ends),
    sharesSnapshots: true,
    source: (order) => {
      const { kind, at } = source(order);
      return { kind, at };
    },
    start: async (order) => {
      const { kind, at, start, end = kind } = source(order);
      if (start === undefined) throw outOfReach(order, kind, at);
      return `${end} ${await start(order)}`;
    },
  };
}

/** For the steps after `start`. They do not know the sources. */
export function captureEnds(ofKinds: CaptureEnds): CaptureEnd {
  const ends: CaptureEnds = { ...ofKinds, [ENDED]: endedCaptures() };
  const endOf = (handle: string) => {
    const space = handle.indexOf(' ');
    const end = ends[handle.slice(0, space)];
    if (end !== undefined) return { end, own: handle.slice(space + 1) };
    throw new CaptureFailed(
      `no capture has the handle ${handle.slice(0, 80)}`,
      'Run the whole backup again; states that you run by hand need the handle that the start returned.',
    );
  };
  return {
    poll: async (handle, waitSeconds) => {
      const { end, own } = endOf(handle);
      return end.poll(own, waitSeconds);
    },
    finish: async (handle) => {
      const { end, own } = endOf(handle);
      return end.finish(own);
    },
    attest: async (predecessor) => {
      for (const end of Object.values(ends)) await end.attest(predecessor);
    },
  };
}

const outOfReach = ({ component, node }: CaptureOrder, kind: string, at: string) =>
  new NotInLambda(
    `${component} of ${node} is a ${kind} source (${at}), and no Lambda can dump it`,
    'Back it up with `ledgerhold backup` on a machine that reaches it; its vault may be this bucket.',
  );
