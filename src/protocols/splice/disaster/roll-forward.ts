import * as z from 'zod';
import { LedgerholdError } from '../../../core/errors.ts';
import { logicalOf, serialOf } from '../../canton/upgrades.ts';
import type { LedgerVerb, VerbOptions, VerbPorts, VerbResult } from '../../ledger-verb.ts';
import { realPatience } from '../../patience.ts';
import { scanFacts } from '../scan.ts';
import type { SpliceNode } from '../schema.ts';
import { rollsForward, versionOf } from './api.ts';
import { stepsText } from './deployment.ts';
import { SuccessorRefused, TooOldToRollForward, WatchRefused } from './errors.ts';
import { type Followed, followed } from './positions.ts';

/** From Splice 0.6.2 on, a lost network goes on as a new physical synchronizer, and each participant moves there. */
export const rollForward: LedgerVerb<SpliceNode> = {
  name: 'roll-forward',
  summary: 'from Splice 0.6.2 on, if the network is lost: whether the validator can move to its successor, and how',
  options: [
    { flags: '--successor <id>', about: 'the new physical synchronizer, if the Scan in the config does not name it' },
    {
      flags: '--watch <seconds>',
      about: 'how long no event may come, so that the participant has caught up; default: 30',
    },
  ],
  run: async (node, ports) => {
    const seconds = secondsIn(ports.options['watch']);
    const given = successorIn(ports.options['successor']);
    const version = await versionIn(node, ports);
    const announced = await announcedBy(node, ports);
    const successor = given ?? announced.successor;
    const caughtUp = await watched(ports, seconds, successor);
    const { now } = caughtUp;
    if (now !== undefined && successor !== undefined && logicalOf(now) !== logicalOf(successor))
      throw new SuccessorRefused(successor, now);
    return resultOf(node, { version, announced, caughtUp, successor });
  },
};

interface Found {
  readonly version: string | undefined;
  readonly announced: Announced;
  readonly caughtUp: CaughtUp;
  readonly successor: string | undefined;
}

function resultOf({ name }: SpliceNode, found: Found): VerbResult {
  const { version, announced, caughtUp, successor } = found;
  const { code, ends, says } = verdictOf(found);
  // Whoever pastes the lines too early loses the events that have not come yet.
  const isTime = successor !== undefined && code !== 'ROLLED_FORWARD' && code !== 'CATCHING_UP';
  const steps = isTime ? stepsOf(caughtUp.now, successor) : [];
  const nouns = {
    ...{ node: name, version: version ?? null, synchronizer: caughtUp.now ?? null, successor: successor ?? null },
    ...{ serial: announced.serial, caughtUp: caughtUp.state, newestEvent: caughtUp.newest ?? null, steps },
  };
  const text = [
    `${name}: ${says}`,
    '',
    `  Splice         ${version ?? 'unknown: the validator app does not say its version'}`,
    `  follows        ${caughtUp.now ?? 'unknown'}`,
    `  caught up      ${caughtUp.says}`,
    `  successor      ${successor ?? announced.says}`,
    `  active serial  ${announced.serial}`,
    ...(steps.length === 0 ? [] : ['', ...stepsText(steps)]),
  ];
  return { code, nouns, text, ...(ends && { ends }) };
}

type Verdict = Pick<VerbResult, 'code' | 'ends'> & { readonly says: string };

function verdictOf({ announced, caughtUp, successor }: Found): Verdict {
  const { state, now } = caughtUp;
  if (successor === undefined) {
    return announced.isSilent
      ? { code: 'UNKNOWN', ends: 'unknown', says: 'it is not known whether the network has a successor.' }
      : {
          code: 'NOT_ANNOUNCED',
          says: 'Scan names no successor. If the network is lost, run this again when the super validators name one.',
        };
  }
  if (now !== undefined && serialOf(now) >= serialOf(successor))
    return { code: 'ROLLED_FORWARD', says: 'it has moved to the successor already.' };
  if (state === 'unknown')
    return { code: 'UNKNOWN', ends: 'unknown', says: 'it is not known whether its participant has caught up.' };
  return state === 'yes'
    ? { code: 'READY', says: 'it can move to the successor.' }
    : {
        code: 'CATCHING_UP',
        ends: 'violation',
        says: 'wait, and run this again: its participant still receives events.',
      };
}

function stepsOf(now: string | undefined, successor: string) {
  const id = 'com.digitalasset.canton.topology.PhysicalSynchronizerId';
  return [
    // The database of a stopped participant stands still, too.
    {
      title:
        'Make sure that the participant runs, and that its log has no new `Processing event at`. If not, run this again later.',
      lines: [],
    },
    {
      title:
        'Look whether the validator app moves it by itself: newer versions do. Its log then has `Performed manual lsu`.',
      lines: [],
    },
    {
      title:
        'If not, in a Canton console of the participant, with sequencerSuccessors as the super validators have written it:',
      lines: [
        `val now = ${id}.tryFromString("${now ?? 'ID_OF_THE_OLD_SYNCHRONIZER'}")`,
        `val next = ${id}.tryFromString("${successor}")`,
        'participant.synchronizers.perform_manual_lsu(now, next, upgradeTime = None, sequencerSuccessors)',
      ],
    },
    { title: 'Then run this again: it says when the participant has moved.', lines: [] },
  ];
}

/** Rejects with `TooOldToRollForward`. */
async function versionIn(
  { identities: { url } }: SpliceNode,
  { http, signal }: VerbPorts,
): Promise<string | undefined> {
  if (url === undefined) return undefined;
  const version = await versionOf({ url: url.replace(/\/+$/, '') }, http([url]), signal);
  if (version !== undefined && !rollsForward(version)) throw new TooOldToRollForward(url, version);
  return version;
}

interface Announced {
  readonly successor: string | undefined;
  readonly says: string;
  /** Scan did not answer, or there is none: a successor may exist. */
  readonly isSilent: boolean;
  readonly serial: string;
}

/** Strict, because the id becomes part of a line for a console. */
const PHYSICAL = /^[\w-]+::1220[0-9a-f]{64}::\d+-\d+$/;

const RollForward = z.object({
  rollForwardLsu: z.object({ successorPhysicalSynchronizerId: z.string().regex(PHYSICAL) }).nullish(),
});

async function announcedBy({ scan }: SpliceNode, { http, signal }: VerbPorts): Promise<Announced> {
  const silent = (says: string, serial = 'unknown'): Announced => ({
    successor: undefined,
    says,
    isSilent: true,
    serial,
  });
  if (scan === undefined) return silent('unknown: the config has no `scan`. Give --successor');
  const { serial } = await scanFacts(scan, http([scan]), signal);
  try {
    const { status, body } = await http([scan])(`${scan.replace(/\/+$/, '')}/api/scan/v0/roll-forward-lsu`, { signal });
    if (status !== 200) return silent(`unknown: Scan answered ${status}. Give --successor`, serial);
    const { rollForwardLsu } = RollForward.parse(JSON.parse(body.toString()));
    const successor = rollForwardLsu?.successorPhysicalSynchronizerId;
    return { successor, says: 'none, says Scan', isSilent: false, serial };
  } catch (error) {
    if (error instanceof LedgerholdError) return silent(`unknown: Scan does not answer (${error.name})`, serial);
    if (error instanceof SyntaxError || error instanceof z.ZodError)
      return silent('unknown: the answer of Scan has an unknown form', serial);
    throw error;
  }
}

interface CaughtUp {
  readonly state: 'yes' | 'no' | 'unknown';
  readonly says: string;
  /** The synchronizer that the participant follows. */
  readonly now?: string;
  readonly newest?: Date;
}

/** As Splice's documentation says: a participant has caught up when no event comes any more. */
async function watched(ports: VerbPorts, seconds: number, successor: string | undefined): Promise<CaughtUp> {
  const before = await followed(ports, successor);
  if ('unknown' in before) return { state: 'unknown', says: `unknown: ${before.unknown}` };
  ports.note(`watching the participant for ${seconds} seconds`);
  await realPatience.pause(seconds, ports.signal);
  const after = await followed(ports, successor);
  return 'unknown' in after
    ? { state: 'unknown', says: `unknown: ${after.unknown}` }
    : compared(before, after, seconds);
}

function compared(before: Followed, after: Followed, seconds: number): CaughtUp {
  const { synchronizer: now, newest } = after;
  const isStill = before.synchronizer === now && before.microseconds === after.microseconds;
  const last = `the newest event is of ${newest.toISOString()}`;
  return isStill
    ? { state: 'yes', says: `yes: nothing came for ${seconds} seconds, and ${last}`, now, newest }
    : { state: 'no', says: `no: events still come, and ${last}`, now, newest };
}

function secondsIn(given: VerbOptions[string]): number {
  const text = String(given ?? 30);
  if (!/^\d{1,4}$/.test(text)) throw new WatchRefused(text);
  return Number(text);
}

function successorIn(given: VerbOptions[string]): string | undefined {
  if (given === undefined) return undefined;
  if (!PHYSICAL.test(String(given))) throw new SuccessorRefused(String(given), undefined);
  return String(given);
}
