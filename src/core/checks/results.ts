import { type AlarmName } from '../alarms/alarms.ts';
import { type ErrorKind, getErrorMessage, LedgerholdError, readOrElse } from '../errors.ts';
import { type Assessment, type HealthFinding, type Recovery, type Severity } from './findings.ts';
import { advise, PLAIN_SETUP, type Remedy, renderRemedy, type Setup } from './remedy.ts';

/** What a check needs besides the vault, and how a caller that lacks it says so. */
export const NEEDS = {
  vault: 'the vault is needed',
  config: 'the config is needed',
  node: 'the running node is needed',
  aws: 'access to AWS is needed',
  probe: 'it writes, exports keys or tests this machine, so only `ledgerhold doctor` runs it',
} as const;
export type Need = keyof typeof NEEDS;

export interface CheckInfo {
  readonly id: string;
  readonly title: string;
  readonly needs: Need;
  /** The alarm that its failures raise. Default: CHECK_FAILED. */
  readonly alarm?: AlarmName;
}

/** Why several checks fail together. */
export interface Cause {
  /** The name of the error. */
  readonly error: string;
  /** What has failed, such as a server. A stored error has none, so it joins the same error of its node. */
  readonly source?: string;
}

/** A finding as a check returns it. `toAssessment` adds what all findings of the check have in common. */
export type CheckFinding<R extends Remedy = Remedy> = ProblemFinding<R> | OkFinding<R>;

export interface ProblemFinding<R extends Remedy = Remedy> extends FindingFields<R> {
  readonly level: Exclude<Severity, 'ok'>;
  /** The kind of problem. Programs depend on it, so never change it. */
  readonly problem: string;
}

export interface OkFinding<R extends Remedy> extends FindingFields<R> {
  readonly level: 'ok';
  readonly problem?: never;
}

interface FindingFields<R extends Remedy> {
  /** For people only. */
  readonly text: string;
  readonly remedy?: R;
  /** What kind of problem this is. Default: `violation` for the level `fail`, `unknown` for the level `unknown`. */
  readonly kind?: ErrorKind;
  /** Overrides the check's alarm. A warning raises an alarm only if it names one. */
  readonly alarm?: AlarmName;
  /** Identifies this instance of the problem. It is stored with an open alarm, which is sent again if it changes. */
  readonly occurrence?: string;
  /** The nodes that the finding concerns. Default: its subject, if that is a node. */
  readonly nodes?: readonly string[];
  readonly cause?: Cause;
  /** Overrides the subject for which the check ran. */
  readonly subject?: string;
  /** The error that this finding reports. */
  readonly thrown?: LedgerholdError;
  /** The error that kept the check from running. Unlike `thrown`, it is never a violation or a refusal. */
  readonly error?: unknown;
  /** The check has left something out, and the text says what. */
  readonly isSkipped?: boolean;
  /** The error of the read that a skipped finding lacks. */
  readonly failure?: LedgerholdError | undefined;
  /** As in `NotChecked`. */
  readonly hasFailed?: boolean;
  /** It is about a server that backups can do without, such as another member's validator. */
  readonly mayBeDown?: boolean;
  /** The node's next backup ends it. Its alarm waits while a scheduler is expected to take that backup. */
  readonly endsWithBackup?: boolean;
  /** With `endsWithBackup`: the time of the last backup without this problem. Default: the one that a restore takes. */
  readonly lastGoodAt?: Date | undefined;
  readonly waits?: HealthFinding['waits'];
  /** Becomes a part of the answer for the check's node, also if the finding is `ok`. */
  readonly dryRun?: Recovery['dryRun'];
}

/** What one check found about one subject. */
export interface CheckResult {
  readonly check: CheckInfo;
  readonly subject: string;
  readonly checkedAt: Date;
  readonly findings: readonly CheckFinding[];
}

export const toOkFinding = (text: string): OkFinding<never> => ({ level: 'ok', text });
const defineFinding =
  (level: ProblemFinding['level']) =>
  <R extends Remedy>(problem: string, text: string, remedy: R): ProblemFinding<R> => ({ level, problem, text, remedy });
export const toWarnFinding = defineFinding('warn');
export const toFailFinding = defineFinding('fail');
export const toUnknownFinding = defineFinding('unknown');

/** Listed as "not checked". `doctor` shows it as a warning. */
export const toSkippedFinding = <R extends Remedy>(problem: string, text: string, remedy: R): ProblemFinding<R> => ({
  ...toWarnFinding(problem, text, remedy),
  isSkipped: true,
});

/** For a check that was skipped because a database could not be read. `error` is undefined if it did not answer. */
export const toUnreadDatabaseFinding = (text: string, error: LedgerholdError | undefined): ProblemFinding => ({
  ...toSkippedFinding(
    'DATABASE_UNREAD',
    text,
    error?.remedy ?? 'Check that its server runs and can be reached from here.',
  ),
  cause: error === undefined ? { error: 'DatabaseUnavailable' } : getCause(error),
  failure: error,
});

/** For a check that could not read one of its facts. Findings with the same cause are shown as one problem. */
export const toUnreadFinding = (fact: string, failure: LedgerholdError): ProblemFinding => ({
  ...toSkippedFinding(failure.name, `${fact} could not be read: ${failure.message}`, failure.remedy),
  cause: getCause(failure),
  failure,
});

/** Returns the findings of a part of a check, or says that its fact could not be read. */
export const checkUnlessUnread = (
  fact: string,
  find: () => Promise<readonly CheckFinding[]>,
): Promise<readonly CheckFinding[]> => readOrElse(find, (failure) => [toUnreadFinding(fact, failure)]);

/** Errors without a source have one cause only if they are identical. */
export const getCause = ({ name, source, message }: LedgerholdError): Cause => ({
  error: name,
  source: source ?? message,
});

/** Several checks may find that a backup is damaged. */
export const getDamageCause = (backup: string): Cause => ({ error: 'BackupDamaged', source: backup });

/** The same for a backup's copy in the second vault. */
export const getCopyDamageCause = (backup: string): Cause => ({ error: 'CopyDamaged', source: backup });

export const formatCause = ({ error, source }: Cause): string => `${error} ${source}`;

/** For a check that runs once for the network: says which nodes these findings concern. */
export const assignNodes = <F extends CheckFinding>(nodes: readonly string[], findings: readonly F[]): F[] =>
  findings.map((finding) => ({ ...finding, nodes }));

/** The kind of problem that a finding reports. Undefined for the levels `ok` and `warn`. */
export function getProblemKind({ level, kind }: CheckFinding): ErrorKind | undefined {
  if (level === 'fail') return kind ?? 'violation';
  return level === 'unknown' ? 'unknown' : undefined;
}

/** A violation or a refusal is a result of the check. Any other error means that the check could not run. */
export function toErrorFinding(error: unknown): ProblemFinding {
  if (!(error instanceof LedgerholdError)) {
    return { ...toUnknownFinding('Unexpected', getErrorMessage(error), 'This may be a bug: please report it.'), error };
  }
  const { name, message, kind, remedy } = error;
  const finding = {
    problem: name,
    text: message,
    occurrence: name,
    cause: getCause(error),
    thrown: error,
    remedy,
    kind,
  };
  if (kind === 'violation' || kind === 'refused') return { level: 'fail', ...finding };
  return { level: kind === 'unknown' ? 'unknown' : 'fail', ...finding, error };
}

/** Returns the findings of `find`. If it throws a `LedgerholdError`, returns that error as the only finding. */
export async function catchErrorAsFinding(
  find: () => Promise<readonly CheckFinding[]>,
): Promise<readonly CheckFinding[]> {
  try {
    return await find();
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return [toErrorFinding(error)];
  }
}

/** The alarm that a finding of this check raises, if any. */
export function getAlarm(check: CheckInfo, { alarm, level, error }: CheckFinding): AlarmName | undefined {
  if (alarm !== undefined || level === 'warn' || level === 'ok') return alarm;
  return (error === undefined ? check.alarm : undefined) ?? 'CHECK_FAILED';
}

export const FILL_UNFINISHED = 'FILL_UNFINISHED';

export const isOpenFill = ({ problem }: CheckFinding): boolean => problem === FILL_UNFINISHED;

/** Besides `backup`: the commands that are refused during a fill, or that would miss backups. */
const NEEDS_FILLED_VAULT = /^(?:hold|import|prune|restore test|verify)\b/;

/** A backup would be refused during a fill, or while a restore has paused its node. The remedy is then to end that. */
export function replaceRefusedAdvice(results: readonly CheckResult[]): CheckResult[] {
  const all = results.flatMap(({ subject, findings }) => findings.map((found) => ({ subject, ...found })));
  const pauses = all.filter(({ problem }) => problem === 'RestoreUnfinished');
  const fill = all.find(isOpenFill);

  const replace = (found: CheckFinding): CheckFinding => {
    if (pauses.length === 0 && fill === undefined) return found;

    const { actions = [] } = renderRemedy(found.remedy ?? '', PLAIN_SETUP);
    const commands = actions.flatMap((action) => (action.type === 'command' ? action.args.join(' ') : []));
    const pause = pauses.find(({ subject }) => commands.includes(`backup --node ${subject}`));
    if (pause) return { ...found, remedy: advise`Backups of ${pause.subject} are paused. ${pause.remedy ?? ''}` };
    if (fill === undefined) return found;

    if (commands.some((command) => command.startsWith('backup')))
      return { ...found, remedy: advise`Backups wait until the vault is filled. ${fill.remedy ?? ''}` };
    if (commands.some((command) => NEEDS_FILLED_VAULT.test(command)))
      return { ...found, remedy: advise`First wait until the vault is filled. ${found.remedy ?? ''}` };
    return found;
  };
  return results.map((result) => ({ ...result, findings: result.findings.map(replace) }));
}

/** The vault refused, or did not answer. That says nothing about the backups in it. */
export const isOutage = ({ severity, problem }: HealthFinding): boolean =>
  severity === 'unknown' && (problem === 'VaultUnavailable' || problem === 'CheckTimedOut');

/** Whether a finding raises an alarm for something that was read. */
export const raisesAlarm = (finding: HealthFinding): boolean => finding.alarm !== undefined && !isOutage(finding);

/** Whether there are findings with this alarm, and all of them wait. */
export function isAlarmWaiting(findings: readonly HealthFinding[], alarm: string): boolean {
  const own = findings.filter((each) => each.alarm === alarm);
  return own.length > 0 && own.every(({ waits }) => waits !== undefined);
}

/** Everything that one pass over the checks yields. */
export interface CheckRun {
  readonly now: Date;
  readonly results: readonly CheckResult[];
  /** The checks whose needs the caller does not meet. */
  readonly skipped: readonly CheckInfo[];
  readonly recovery: readonly Recovery[];
  readonly maintenance?: Assessment['maintenance'];
  readonly audits?: Assessment['audits'];
  readonly retired?: readonly string[];
  /** For whom the remedies are written. */
  readonly setup?: Setup;
}

export function createFirstOccurrenceFilter<T>(getKey: (item: T) => string): (item: T) => boolean {
  const seen = new Set<string>();
  return (item) => seen.size < seen.add(getKey(item)).size;
}
