import * as z from 'zod';
import { LedgerholdError } from '#core/errors.ts';
import { formatCount } from '#core/text/format-count.ts';
import { describeAnswer, diagnoseGatewayAnswer } from '#io/http/gateway.ts';
import { withRateLimitRetry } from '#io/http/paced-http.ts';
import type {
  LedgerCommand,
  LedgerCommandOptions,
  LedgerCommandPorts,
  LedgerCommandResult,
} from '#protocols/contracts/ledger-command.ts';
import { parseSecondsOption } from '#protocols/schema/values.ts';
import { systemRetryTiming } from '#protocols/shared/retry.ts';
import { getSynchronizerSerial, toLogicalSynchronizerId } from '../../upgrades.ts';
import { fetchAppVersion } from '../app-status.ts';
import { fetchScanFacts } from '../scan.ts';
import type { SpliceNode } from '../schema.ts';
import { supportsRollForwardRecovery } from './api.ts';
import { formatSteps } from './deployment.ts';
import { SuccessorRefused, TooOldToRollForward, WatchRefused } from './errors.ts';
import { RollForwardJson } from './json.ts';
import { queryActiveSynchronizer } from './positions.ts';

/** From Splice 0.6.2 on, a lost network continues as a new physical synchronizer, and each participant moves to it. */
export const rollForward: LedgerCommand<SpliceNode> = {
  name: 'roll-forward',
  schema: RollForwardJson,
  summary:
    'check whether the validator can move from a lost network to its successor, and show how (Splice 0.6.2 or later)',
  options: [
    { flags: '--successor <id>', about: 'the new physical synchronizer, if the Scan in the config does not name it' },
    {
      flags: '--watch <seconds>',
      about: 'seconds without a new event before the participant counts as caught up; default: 30',
    },
  ],
  run: async (node, ports) => {
    const seconds = parseWatchSeconds(ports.options['watch']);
    const optionValue = parseSuccessorId(ports.options['successor']);
    const version = await fetchSupportedVersion(node, ports);
    const announced = await fetchAnnouncedSuccessor(node, ports);
    const successor = optionValue ?? announced.successor;
    const caughtUp = await observeCatchUp(ports, seconds, successor);
    const { now } = caughtUp;
    if (
      now !== undefined &&
      successor !== undefined &&
      toLogicalSynchronizerId(now) !== toLogicalSynchronizerId(successor)
    )
      throw new SuccessorRefused(successor, now);
    return buildRollForwardResult(node, { version, announced, caughtUp, successor });
  },
};

interface RollForwardStatus {
  readonly version: string | undefined;
  readonly announced: SuccessorAnnouncement;
  readonly caughtUp: CatchUpStatus;
  readonly successor: string | undefined;
}

function buildRollForwardResult({ name }: SpliceNode, rollForwardStatus: RollForwardStatus): LedgerCommandResult {
  const { version, announced, caughtUp, successor } = rollForwardStatus;
  const { code, status, message } = computeRollForwardVerdict(rollForwardStatus);
  // Hide the steps while catching up: running them too early loses the events that have not arrived yet.
  const shouldPrintSteps = successor !== undefined && code !== 'ROLLED_FORWARD' && code !== 'CATCHING_UP';
  const steps = shouldPrintSteps ? buildRollForwardSteps(caughtUp.now, successor) : [];
  const data = {
    node: name,
    version: version ?? null,
    synchronizer: caughtUp.now ?? null,
    successor: successor ?? null,
    serial: announced.serial,
    caughtUp: caughtUp.state,
    newestEvent: caughtUp.newest ?? null,
    steps,
  };
  const text = [
    `${name}: ${message}`,
    '',
    `  Splice         ${version ?? 'unknown: the validator app does not say its version'}`,
    `  synchronizer   ${caughtUp.now ?? 'unknown'}`,
    `  caught up      ${caughtUp.message}`,
    `  successor      ${successor ?? announced.message}`,
    `  active serial  ${announced.serial}`,
    ...(steps.length === 0 ? [] : ['', ...formatSteps(steps)]),
  ];
  return { code, data, text, ...(status && { status }) };
}

type Verdict = Pick<LedgerCommandResult, 'code' | 'status'> & { readonly message: string };

function computeRollForwardVerdict({ announced, caughtUp, successor }: RollForwardStatus): Verdict {
  const { state, now } = caughtUp;
  if (successor === undefined) {
    return announced.isUnknown
      ? { code: 'UNKNOWN', status: 'unknown', message: 'it is not known whether the network has a successor.' }
      : {
          code: 'NOT_ANNOUNCED',
          message:
            'Scan names no successor network yet. If the network is lost, run this again when the super validators name one.',
        };
  }
  if (now !== undefined && getSynchronizerSerial(now) >= getSynchronizerSerial(successor))
    return { code: 'ROLLED_FORWARD', message: 'it has already moved to the successor network.' };
  if (state === 'unknown')
    return { code: 'UNKNOWN', status: 'unknown', message: 'it is not known whether its participant has caught up.' };
  return state === 'yes'
    ? { code: 'READY', message: 'it is ready to move to the successor network.' }
    : {
        code: 'CATCHING_UP',
        status: 'violation',
        message: 'not ready: its participant is still receiving events. Wait, and run this again.',
      };
}

function buildRollForwardSteps(currentSynchronizerId: string | undefined, successorSynchronizerId: string) {
  const id = 'com.digitalasset.canton.topology.PhysicalSynchronizerId';
  return [
    // First have the operator confirm that the participant runs: a stopped one gets no events, so it looks caught up.
    {
      title:
        'Make sure that the participant runs, and that its log has no new `Processing event at`. If not, run this again later.',
      lines: [],
    },
    {
      title:
        'Check whether the validator app moves it by itself: newer versions do. Its log then has `Performed manual lsu`.',
      lines: [],
    },
    {
      title:
        'If not, in a Canton console of the participant, with sequencerSuccessors as the super validators have announced it:',
      lines: [
        `val now = ${id}.tryFromString("${currentSynchronizerId ?? 'ID_OF_THE_OLD_SYNCHRONIZER'}")`,
        `val next = ${id}.tryFromString("${successorSynchronizerId}")`,
        'participant.synchronizers.perform_manual_lsu(now, next, upgradeTime = None, sequencerSuccessors)',
      ],
    },
    { title: 'Then run this again: it says when the participant has moved.', lines: [] },
  ];
}

/** Rejects with `TooOldToRollForward` before Splice 0.6.2. Resolves to undefined if the version is unknown. */
async function fetchSupportedVersion(
  { identities: { url } }: SpliceNode,
  { http, signal }: LedgerCommandPorts,
): Promise<string | undefined> {
  if (url === undefined) return undefined;
  const version = await fetchAppVersion(url, http([url]), signal);
  if (version !== undefined && !supportsRollForwardRecovery(version)) throw new TooOldToRollForward(url, version);
  return version;
}

interface SuccessorAnnouncement {
  readonly successor: string | undefined;
  readonly message: string;
  /** Scan did not respond or is not configured, so a successor may still exist. */
  readonly isUnknown: boolean;
  readonly serial: string;
}

/** Strict, because the id is inserted into a command for the Canton console. */
const PHYSICAL_SYNCHRONIZER_ID_PATTERN = /^[\w-]+::1220[0-9a-f]{64}::\d+-\d+$/;

const RollForward = z.object({
  rollForwardLsu: z
    .object({ successorPhysicalSynchronizerId: z.string().regex(PHYSICAL_SYNCHRONIZER_ID_PATTERN) })
    .nullish(),
});

async function fetchAnnouncedSuccessor(
  { scan }: SpliceNode,
  { http, signal }: LedgerCommandPorts,
): Promise<SuccessorAnnouncement> {
  const toUnknownAnnouncement = (message: string, serial = 'unknown'): SuccessorAnnouncement => ({
    successor: undefined,
    message,
    isUnknown: true,
    serial,
  });
  if (scan === undefined) return toUnknownAnnouncement('unknown: the config has no `scan`. Give --successor');
  const { serial } = await fetchScanFacts(scan, http([scan]), signal);
  try {
    const response = await withRateLimitRetry(http([scan]))(
      `${scan.replace(/\/+$/, '')}/api/scan/v0/roll-forward-lsu`,
      { signal },
    );
    if (response.status !== 200 || diagnoseGatewayAnswer(response))
      return toUnknownAnnouncement(`unknown: ${describeAnswer('Scan', response)}. Give --successor`, serial);
    const { rollForwardLsu } = RollForward.parse(JSON.parse(response.body.toString()));
    const successor = rollForwardLsu?.successorPhysicalSynchronizerId;
    return { successor, message: 'none announced by Scan', isUnknown: false, serial };
  } catch (error) {
    if (error instanceof LedgerholdError)
      return toUnknownAnnouncement(`unknown: Scan does not answer (${error.name})`, serial);
    if (error instanceof SyntaxError || error instanceof z.ZodError)
      return toUnknownAnnouncement('unknown: Scan’s response has an unknown format', serial);
    throw error;
  }
}

interface CatchUpStatus {
  readonly state: 'yes' | 'no' | 'unknown';
  readonly message: string;
  /** The synchronizer that the participant follows. */
  readonly now?: string;
  readonly newest?: Date;
}

/** Following Splice's documentation, a participant counts as caught up once no new events arrive. */
async function observeCatchUp(
  ports: LedgerCommandPorts,
  seconds: number,
  successorSynchronizerId: string | undefined,
): Promise<CatchUpStatus> {
  const before = await queryActiveSynchronizer(ports, successorSynchronizerId);
  if ('unknown' in before) return { state: 'unknown', message: `unknown: ${before.unknown}` };
  ports.note(`watching the participant for ${formatCount(seconds, 'second')}`);
  await systemRetryTiming.pause(seconds, ports.signal);
  const after = await queryActiveSynchronizer(ports, successorSynchronizerId);
  if ('unknown' in after) return { state: 'unknown', message: `unknown: ${after.unknown}` };
  const { synchronizer: now, newest } = after;
  const isStill = before.synchronizer === now && before.microseconds === after.microseconds;
  const last = `the newest is from ${newest.toISOString()}`;
  return isStill
    ? { state: 'yes', message: `yes: no new event for ${formatCount(seconds, 'second')}, and ${last}`, now, newest }
    : { state: 'no', message: `no: events are still arriving, and ${last}`, now, newest };
}

function parseWatchSeconds(optionValue: LedgerCommandOptions[string]): number {
  const text = String(optionValue ?? 30);
  const seconds = parseSecondsOption(text, 9999);
  if (seconds === undefined) throw new WatchRefused(text);
  return seconds;
}

function parseSuccessorId(optionValue: LedgerCommandOptions[string]): string | undefined {
  if (optionValue === undefined) return undefined;
  if (!PHYSICAL_SYNCHRONIZER_ID_PATTERN.test(String(optionValue)))
    throw new SuccessorRefused(String(optionValue), undefined);
  return String(optionValue);
}
