import type { Assessment, HealthFinding } from '#core/checks/findings.ts';
import { GRACE_MS, isPassingError } from '#core/checks/grace.ts';
import { isOutage } from '#core/checks/results.ts';
import type { Clock } from '#core/ports.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { succeeds } from '#io/async/succeeds.ts';
import type { ValueStore } from '#local/state/json-store.ts';
import { MAINTENANCE_CHECK } from '#vault/checks/maintenance.ts';
import type { AlarmBoard } from './alarm-board.ts';

/** What the next process cannot learn from a vault that is down. In epoch milliseconds. */
export interface OutageState {
  /** When the first node exceeds its loss limit, by the last check that could read the vault. */
  readonly staleAt?: number;
  readonly downSince?: number;
}

interface OutagePorts {
  readonly network: string;
  readonly clock: Clock;
  readonly file: ValueStore<OutageState>;
  readonly alarms: Pick<AlarmBoard, 'isRaised'>;
  readonly log: (line: string) => void;
  /** `serve --once` tries nothing again, so it reports failed work at once. */
  readonly isOnce: boolean;
  /** The alarms of the work that goes to a bucket. A folder that refuses does not mend itself. */
  readonly bucketAlarms: readonly string[];
}

/** Delays the alarms of a store that does not answer, while that is brief and every backup is within its loss limit. */
export interface OutageWatch {
  /** The findings that need a person. A vault that is down gives one for the whole network. */
  selectFindings(assessment: Assessment): Promise<HealthFinding[]>;
  /** Whether failed work is tried again without an alarm. */
  excuses(alarm: string, node: string, error: unknown): boolean;
  noteSuccess(alarm: string, node: string): void;
}

export async function openOutageWatch(ports: OutagePorts): Promise<OutageWatch> {
  const { network, clock, file, alarms, log, isOnce, bucketAlarms } = ports;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an outage is then timed from now
  let state: OutageState = (await file.read().catch(() => undefined)) ?? {};
  const failingSince = new Map<string, number>();
  let foundSince = new Map<string, number>();
  let last: Assessment | undefined;
  const now = () => clock.now().getTime();
  const isBrief = (since = now()) => Math.abs(now() - since) < GRACE_MS && now() < (state.staleAt ?? Infinity);
  /** The second vault, a run's store, or the place of a snapshot did not answer. */
  const mayPass = ({ id, code, alarm = '', severity }: HealthFinding) =>
    (bucketAlarms.includes(alarm) && /^unreachable$| VaultUnavailable$/.test(code)) ||
    (id === 'restorable' && severity === 'warn' && alarm === 'CHECK_FAILED');
  /** The checks set the deadline of a node's failure. One that they have not found has no deadline. */
  const isLeftToChecks = (node: string, failedAt: number) => {
    if (last === undefined || Date.parse(last.checkedAt) <= failedAt || state.downSince !== undefined) return true;
    const { waits } = last.findings.find(({ id, subject }) => id === 'last-run' && subject === node) ?? {};
    return waits !== undefined && Date.parse(waits.until) > now();
  };
  const getKey = ({ id, subject }: HealthFinding) => `${subject}/${id}`;

  return {
    selectFindings: async (assessment) => {
      for (const { id, message } of isOnce ? [] : assessment.findings)
        if (id === MAINTENANCE_CHECK.id && last?.findings.some((each) => each.message === message) !== true)
          log(message);
      last = assessment;
      const outage = assessment.findings.find(isOutage);
      state = outage ? { downSince: now(), ...state } : { staleAt: computeStaleTime(assessment) };
      const isRemembered = (await succeeds(file.write(state))) && state.staleAt !== undefined;
      const passing = assessment.findings.filter(mayPass);
      foundSince = new Map(passing.map(getKey).map((key) => [key, foundSince.get(key) ?? now()]));
      const held = passing
        .filter(({ alarm = '', subject }) => !alarms.isRaised(alarm, subject))
        .filter((each) => outage !== undefined || (!isOnce && isBrief(foundSince.get(getKey(each)))));
      const others = assessment.findings.filter((each) => !isOutage(each) && !held.includes(each));
      if (outage === undefined) return others;
      if (!isBrief(state.downSince) || (isOnce && !isRemembered))
        return [{ ...outage, id: 'vault', subject: network }, ...others];
      if (!isOnce) log(`the vault cannot be checked; an alarm follows if this lasts: ${outage.message}`);
      return others;
    },
    excuses: (alarm, node, error) => {
      const isOfNode = error instanceof Error && isPassingError(error.name) && NODE_ALARMS.includes(alarm);
      if (isOnce || !(isOfNode || (error instanceof VaultUnavailable && bucketAlarms.includes(alarm)))) return false;
      const key = getWorkKey(alarm, node);
      const since = failingSince.get(key) ?? now();
      failingSince.set(key, since);
      if (isOfNode) return isLeftToChecks(node, since);
      // While the checks cannot read the vault either, their one alarm stands for all.
      return state.downSince !== undefined || isBrief(since);
    },
    noteSuccess: (alarm, node) => void failingSince.delete(getWorkKey(alarm, node)),
  };
}

const NODE_ALARMS = ['RUN_FAILED', 'CONSENSUS_STALLED'];

/** One successful run ends both alarms of a node. */
const getWorkKey = (alarm: string, node: string): string => `${node}/${NODE_ALARMS.includes(alarm) ? 'run' : alarm}`;

function computeStaleTime({ checkedAt, recovery }: Assessment): number {
  const times = recovery.flatMap(({ maxLossSeconds: limit, lossSeconds }) =>
    limit === undefined ? [] : Date.parse(checkedAt) + (limit - (lossSeconds ?? limit)) * 1000,
  );
  return Math.min(Number.MAX_SAFE_INTEGER, ...times);
}
