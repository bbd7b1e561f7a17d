import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { ALARMS, type Alarm, type AlarmName } from '#core/alarms/alarms.ts';
import { getNamePrefix } from '#core/aws/deployed-names.ts';
import type { Execution } from '#core/aws/executions.ts';
import { formatProblemMessage, joinMessages, type MessageTopic } from '#core/checks/messages.ts';
import { createStackSetup, PLAIN_SETUP, renderRemedy, type Setup } from '#core/checks/remedy.ts';
import { type LedgerholdError, readOrElse } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Journal } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { type Cause, FAILURE_EVENTS, toExecutionFailure, toLoggedFailures, toLoggedNote } from './causes.ts';
import type { AlarmSite, explainAlarm } from './contract.ts';
import { type Explanation, IN_FIRST_ACCOUNT, IN_SECOND_ACCOUNT } from './explanations.ts';

export interface ExplainAlarmPorts {
  readonly site: AlarmSite;
  readonly topic: Pick<MessageTopic, 'publish'>;
  readonly journal: Journal;
  /** The entries of a log group that have one of these events, oldest first. */
  readonly readLog: (group: string, events: readonly string[], since: Date) => Promise<unknown[]>;
  /** The executions that have ended without success, oldest first. `workflow` is a name in this account and Region. */
  readonly listFailedExecutions: (workflow: string, since: Date) => Promise<Execution[]>;
}

type AlarmEvent = InputOf<typeof explainAlarm>;

interface RaisedAlarm {
  readonly name: AlarmName;
  /** The segments of its name between the network and `name`. */
  readonly parts: readonly string[];
  /** The node that it is named after. */
  readonly node: string | undefined;
  readonly dimensions: Readonly<Record<string, string>>;
  readonly explanation: Explanation;
  readonly event: AlarmEvent;
}

/** The event with which the function logs each problem that has had its message. */
const REPORTED = 'problem reported';

/** Lambda and EventBridge repeat a call within this time. */
const RETRY_HOURS = 6;

/** Rejects if a message cannot be sent, so that Lambda calls it again. The alarm has notified by itself. */
export async function run(event: AlarmEvent, ports: ExplainAlarmPorts): Promise<OutputOf<typeof explainAlarm>> {
  const alarm = identifyAlarm(event, ports.site);
  if (alarm === undefined || isSentByMeasurer(alarm)) return { sent: 0 };

  const [causes, reported] = await Promise.all([findCauses(alarm, ports), listReportedProblems(alarm, ports)]);
  // The newest of each kind stands for its repetitions.
  const problems = new Map(causes.map((cause) => [getProblemKey(alarm, cause), cause]));

  const isReported = (cause: Cause) => reported.includes(getProblemKey(alarm, cause));
  const noteReported = (cause: Cause) => ports.journal.note(REPORTED, { problem: getProblemKey(alarm, cause) });

  // The problem is known to last, so it is noted again without a message.
  for (const cause of problems.values().filter(isReported)) noteReported(cause);

  // One cause on many nodes is one problem.
  const unreported = problems.values().filter((cause) => !isReported(cause));
  const byCode = [...Map.groupBy(unreported, ({ code }) => code).values()];
  const groups = byCode.flatMap(([main, ...others]) => (main === undefined ? [] : { main, all: [main, ...others] }));
  const messages = joinMessages(groups, ({ main, all }) => formatMessage(alarm, main, all, ports.site));

  // Each alarm has a call of its own, and one of each node or stack may be raised at the same time.
  const isOneOfMany = alarm.parts.length > ports.site.part.length;
  for (const [index, { message, items }] of messages.entries()) {
    await ports.topic.publish(message, { isStaggered: isOneOfMany || index > 0 });
    for (const cause of items.flatMap(({ all }) => all)) noteReported(cause);
  }

  return { sent: messages.length };
}

/** Undefined for an alarm that has no explanation here, or that belongs to another stack of the same account. */
function identifyAlarm(event: AlarmEvent, { network, part }: AlarmSite): RaisedAlarm | undefined {
  const { alarmName, configuration } = event.detail;
  // Only an alarm's own name has no lower-case letter, and is followed at most by that of a metric.
  const pattern = /^(?:(.*?)_)??([A-Z]+(?:_[A-Z]+)+)(?:_[A-Za-z]+)?$/;
  const [, before, kind = ''] = pattern.exec(alarmName.slice(getNamePrefix(network).length)) ?? [];
  const parts = before?.split('_') ?? [];

  const isSecondAccount = part.length > 0;
  const isOwn = isSecondAccount ? isDeepStrictEqual(parts, part) : parts[0] !== 'Second';
  const name = kind as AlarmName;
  const explanation = (isSecondAccount ? IN_SECOND_ACCOUNT : IN_FIRST_ACCOUNT)[name];
  if (!isOwn || explanation === undefined) return undefined;

  const node = isSecondAccount ? undefined : parts.find((each) => !/^[A-Z]/.test(each));
  const dimensions = (configuration.metrics ?? []).map(({ metricStat }) => metricStat?.metric.dimensions);
  return { name, parts, node, dimensions: Object.assign({}, ...dimensions), explanation, event };
}

const ReasonData = z.object({ recentDatapoints: z.array(z.number().nullable()) });

/** Whether each period has a value. The function that has written them has then sent its message. */
function isSentByMeasurer({ name, explanation, event }: RaisedAlarm): boolean {
  if (explanation.isOnlyForSilence !== true) return false;

  const { aws }: Alarm = ALARMS[name];
  const { data } = ReasonData.safeParse(tryParseJson(event.detail.state.reasonData));
  const values = data?.recentDatapoints.filter((value) => value !== null) ?? [];
  return values.length >= (aws?.periods ?? 1);
}

const subtractHours = ({ time }: AlarmEvent, hours: number): Date => new Date(Date.parse(time) - hours * 3_600_000);

/** Resolves to at least one cause. A log has the remedy too, so it is preferred to the executions. */
async function findCauses(alarm: RaisedAlarm, ports: ExplainAlarmPorts): Promise<Cause[]> {
  const { explanation, event, dimensions } = alarm;
  const since = subtractHours(event, explanation.lookBackHours);
  const failures: LedgerholdError[] = [];

  for (const read of [readLoggedCauses, readExecutionCauses]) {
    const causes = await readOrElse(
      () => read(alarm, since, ports),
      (failure) => void failures.push(failure),
    );
    if (causes !== undefined && causes.length > 0) return causes;
  }

  const [failure] = failures;
  if (failure !== undefined) {
    ports.journal.failure('cause not read', { alarm: event.detail.alarmName }, failure);
    return [{ code: 'unread', text: `The cause could not be read: ${failure.message}. ${failure.remedy}` }];
  }

  const resource = dimensions['QueueName'] ?? dimensions['FunctionName'] ?? dimensions['StateMachineArn'];
  const sentences = [explanation.otherwise, resource && `The alarm watches ${resource}.`];
  const reason = event.detail.state.reason ?? 'none';
  return [{ code: 'unrecorded', text: `${sentences.join(' ')} CloudWatch’s reason: ${reason}` }];
}

async function readLoggedCauses({ name, explanation }: RaisedAlarm, since: Date, ports: ExplainAlarmPorts) {
  const { note } = explanation;
  const groups = ports.site.logs[name] ?? [];
  const events = note === undefined ? FAILURE_EVENTS : [note];
  const entries = (await Promise.all(groups.map((group) => ports.readLog(group, events, since)))).flat();

  const causes = note === undefined ? entries.flatMap(toLoggedFailures) : entries.map(toLoggedNote);
  // A step that has logged an error for a node then fails with it, without that node.
  const codesOfNodes = causes.filter(({ node }) => node !== undefined).map(({ code }) => code);
  return causes.filter(({ node, code }) => node !== undefined || !codesOfNodes.includes(code));
}

async function readExecutionCauses(alarm: RaisedAlarm, since: Date, ports: ExplainAlarmPorts): Promise<Cause[]> {
  const { explanation, dimensions, parts, node } = alarm;
  const ofMetric = dimensions['StateMachineArn']?.split(':').at(-1);
  const workflow = ofMetric ?? explanation.getWorkflow?.(ports.site.network, parts);
  if (workflow === undefined) return [];

  const causes = (await ports.listFailedExecutions(workflow, since)).map(toExecutionFailure);
  return causes.filter((cause) => node === undefined || (cause.node ?? node) === node);
}

/** An alarm that stays raised while its problem lasts has a new problem each time that it is raised. */
function getProblemKey({ name, parts, explanation, event }: RaisedAlarm, { node, code }: Cause): string {
  const raisedAt = explanation.returnsWithinHours === undefined ? event.time : '';
  return [name, ...parts, node, code, raisedAt].join(' ');
}

/** If the log cannot be read, a second message is better than none. */
async function listReportedProblems({ explanation, event }: RaisedAlarm, ports: ExplainAlarmPorts) {
  const since = subtractHours(event, explanation.returnsWithinHours ?? RETRY_HOURS);
  const entries = await readOrElse(
    () => ports.readLog(ports.site.ownLog, [REPORTED], since),
    (failure) => {
      ports.journal.failure('sent messages not read', {}, failure);
      return [];
    },
  );
  return entries.map((entry): unknown => Object(entry).problem);
}

/** Its own check pages, because it is the only one that outlives the first account. A copy's failed test does not. */
const LEVELS_IN_SECOND_ACCOUNT: Partial<Record<AlarmName, Alarm['level']>> = {
  SECOND_VAULT_BEHIND: 'page',
  DRILL_FAILED: 'notify',
};

function formatMessage(alarm: RaisedAlarm, main: Cause, causes: readonly Cause[], { network, stack }: AlarmSite) {
  const { name, explanation } = alarm;
  const isSecondAccount = stack === undefined;
  const setup: Setup = isSecondAccount ? { ...PLAIN_SETUP, isOnAws: true } : createStackSetup(stack, network);
  const place = isSecondAccount ? ' This is in the account of the second vault.' : '';
  const level = (isSecondAccount ? LEVELS_IN_SECOND_ACCOUNT[name] : undefined) ?? ALARMS[name].level;

  const names = [...new Set(causes.map(({ node }) => node ?? alarm.node ?? network))];
  const finding = {
    subject: network,
    nodes: [],
    severity: 'fail',
    state: 'fail',
    level,
    problem: name,
    code: main.code,
    message: `${explanation.effect}${place} ${main.text}`,
    remedy: renderRemedy(main.remedy ?? explanation.remedy, setup).remedy,
    alarm: name,
  } as const;
  return formatProblemMessage({ main: finding, others: [], names, preventedChecks: [] }, network, setup);
}
