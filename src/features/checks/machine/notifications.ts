import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import type { Config } from '#config/schema.ts';
import { findSecretReferences, readSecret } from '#config/secrets.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { getStackName } from '#core/aws/deployed-names.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { readOrElse } from '#core/errors.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { checkSecondVaultReceivers, findMissedReceivers, type MissedReceiver } from '../aws/subscriptions.ts';
import type { Check, CheckContext } from '../check.ts';

/** Checks that the secrets and the program for notifications exist, and a stack's subscriptions. Sends no notification. */
export const notificationsCheck: Check = {
  id: 'notify',
  title: 'alarms',
  run: async (ctx) => {
    const { notify } = ctx.config;
    if (notify === undefined) return recommendDeadMansSwitch(ctx.config);
    const findings: CheckFinding[] = [];
    for (const { path, secret } of findSecretReferences(notify, 'notify')) {
      const found = await catchErrorAsFinding(async () => {
        await readSecret(secret, ctx.secrets);
        return [];
      });
      findings.push(...found.map((each) => ({ ...each, text: `${path}: ${each.text}` })));
    }
    const [program] = notify.command ?? [];
    if (program !== undefined && !(await isExecutable(program, ctx, ctx.childEnv['PATH']))) {
      const remedy = 'Name a program that this user may run, by its path if it is not on PATH.';
      findings.push(toFailFinding('NOTIFY_COMMAND_MISSING', `notify.command: there is no program ${program}`, remedy));
    }
    findings.push(...checkReceivers(ctx.config), ...(await checkSubscriptions(ctx)));
    const configured = listReceivers(notify).join(', ');
    if (findings.every(({ level }) => level === 'ok') && configured !== '')
      findings.push(toOkFinding(`configured: ${configured}. Nothing was sent; \`ledgerhold notify test\` does that`));
    return [...findings, ...recommendDeadMansSwitch(ctx.config)];
  },
};

const listReceivers = (notify: object): string[] =>
  Object.keys(notify).filter((key) => key !== 'repeatEvery' && key !== 'smtp');

/** The stack raises the alarms of a node that has a `machine`, and notices its silence. */
const isServedHere = (config: Config): boolean =>
  config.nodes.some((node) => !isBackedUpOnAws(config, node) && !isMachineNode(node));

/** On AWS, CloudWatch notices a silent watchdog. */
function recommendDeadMansSwitch(config: Config): CheckFinding[] {
  if (!isServedHere(config) || config.notify?.deadMansSwitch !== undefined) return [];
  return [
    toWarnFinding(
      'DEAD_MANS_SWITCH_MISSING',
      'no dead man’s switch is configured, so no alarm is sent if `serve` or this machine stops',
      'Set `notify.deadMansSwitch.url` to a service that alerts you when its pings stop, unless Prometheus watches `serve`.',
    ),
  ];
}

/** A stack's config omits its pager, so only the watchdog can tell whether there is one. */
async function checkSubscriptions({ config, stack }: CheckContext): Promise<CheckFinding[]> {
  const { network, aws, notify: { emails = [], pager } = {} } = config;
  const mayHaveSubscribers = stack !== undefined || emails.length > 0 || pager !== undefined;
  if (aws === undefined || !mayHaveSubscribers) return [];

  const findings: CheckFinding[] = [];
  const check = async () => {
    const { requestTopics } = await import('#aws/deployment/watchdog.ts');
    const address = { stack: stack ?? getStackName(network, { group: 1 }), region: aws.region, network };
    const topics = await requestTopics(address);
    findings.push(...findMissedReceivers(topics, emails).map(toSubscriptionFinding));

    const { missed, unchecked } = await checkSecondVaultReceivers(config, topics);
    findings.push(...missed.map(toSubscriptionFinding));
    if (findings.length === 0) findings.push(toOkFinding('no subscription of the stack is missing or unconfirmed'));
    // No change of the setup could end a warning.
    if (unchecked !== undefined) findings.push(toOkFinding(`not checked: ${unchecked}`));
  };

  await readOrElse(check, ({ message, remedy }) => {
    findings.push(
      toSkippedFinding('SUBSCRIPTIONS_UNCHECKED', `the subscriptions were not checked: ${message}`, remedy),
    );
  });
  return findings;
}

const toSubscriptionFinding = ({ receiver, text, remedy }: MissedReceiver): CheckFinding =>
  toFailFinding('SUBSCRIPTION_UNCONFIRMED', `${receiver}: ${text}`, remedy);

/** The receivers to which nothing sends with this config. */
export function findUnservedReceivers(config: Config): (MissedReceiver & { readonly problem: string })[] {
  const { emails, smtp, pager } = config.notify ?? {};
  const unserved = [];
  if (emails !== undefined && smtp === undefined && isServedHere(config))
    unserved.push({
      receiver: 'emails',
      problem: 'MAIL_SERVER_MISSING',
      text: '`serve` sends nothing to notify.emails without a mail server',
      remedy: 'Add `notify.smtp: { host, from }`.',
    });
  if (pager !== undefined && config.aws === undefined)
    unserved.push({
      receiver: 'pager',
      problem: 'PAGER_UNUSED',
      text: 'only a stack on AWS sends to notify.pager',
      remedy: 'Use `notify.pagerDuty` instead.',
    });
  return unserved;
}

/** Reports receivers that get nothing from `serve`. */
export function checkReceivers(config: Config): CheckFinding<string>[] {
  const { notify = {} } = config;
  const { emails, smtp } = notify;
  const findings = warnOfLoneSwitch(notify);
  if (emails === undefined && smtp !== undefined)
    findings.push(
      toWarnFinding(
        'EMAIL_RECIPIENTS_MISSING',
        'notify.smtp has nobody to send to',
        'List the addresses in `notify.emails`.',
      ),
    );
  for (const { problem, text, remedy } of findUnservedReceivers(config))
    findings.push(toFailFinding(problem, text, remedy));
  return findings;
}

/** A dead man's switch cannot say what is wrong. */
function warnOfLoneSwitch(notify: object): CheckFinding<string>[] {
  if (listReceivers(notify).join() !== 'deadMansSwitch') return [];
  const text =
    'only a dead man’s switch is configured, so every alarm withholds its ping, and no message says what is wrong';
  return [
    toWarnFinding(
      'RECEIVER_MISSING',
      text,
      'Add slack, teams, pagerDuty, webhook or command under `notify`, unless Prometheus alerts you.',
    ),
  ];
}

async function isExecutable(program: string, { path }: LoadedConfig, searchPath = ''): Promise<boolean> {
  const candidates = /[/\\]/.test(program)
    ? [path(program)]
    : searchPath.split(delimiter).map((folder) => join(folder, program));
  const found = await Promise.allSettled(candidates.map((candidate) => access(candidate, constants.X_OK)));
  return found.some(({ status }) => status === 'fulfilled');
}
