import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import type { Config } from '#config/schema.ts';
import { findSecretReferences, readSecret } from '#config/secrets.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { Check } from '../check.ts';

/** Checks that the secrets and the program for notifications exist. Sends no notification. */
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
    findings.push(...checkReceivers(ctx.config));
    const configured = listReceivers(notify).join(', ');
    if (findings.length === 0)
      findings.push(toOkFinding(`configured: ${configured}. Nothing was sent; \`ledgerhold notify test\` does that`));
    return [...findings, ...recommendDeadMansSwitch(ctx.config)];
  },
};

const listReceivers = (notify: object): string[] =>
  Object.keys(notify).filter((key) => key !== 'repeatEvery' && key !== 'smtp');

const isServedHere = (config: Config): boolean => config.nodes.some((node) => !isBackedUpOnAws(config, node));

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

/** Warns of receivers that get nothing from `serve`. */
export function checkReceivers(config: Config): CheckFinding<string>[] {
  const { notify = {} } = config;
  const { emails, smtp, pager } = notify;
  const findings = warnOfLoneSwitch(notify);
  if (emails === undefined && smtp !== undefined)
    findings.push(
      toWarnFinding(
        'EMAIL_RECIPIENTS_MISSING',
        'notify.smtp has nobody to send to',
        'List the addresses in `notify.emails`.',
      ),
    );
  if (emails !== undefined && smtp === undefined && isServedHere(config))
    findings.push(
      toWarnFinding(
        'MAIL_SERVER_MISSING',
        '`serve` sends nothing to notify.emails without a mail server',
        'Add `notify.smtp: { host, from }`.',
      ),
    );
  if (pager !== undefined && config.aws === undefined)
    findings.push(
      toWarnFinding('PAGER_UNUSED', 'only a stack on AWS sends to notify.pager', 'Use `notify.pagerDuty` instead.'),
    );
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
