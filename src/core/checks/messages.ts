import * as z from 'zod';
import { maskCredentials } from '../text/mask-credentials.ts';
import type { HealthFinding } from './findings.ts';
import { describeProblem, groupSymptoms, type Problem, type Symptom } from './problems.ts';
import type { Setup } from './remedy.ts';

/** What a message needs to know about a finding. */
export type MessageFinding = Pick<
  HealthFinding,
  'subject' | 'nodes' | 'severity' | 'level' | 'problem' | 'code' | 'cause' | 'message' | 'remedy' | 'alarm'
>;

export interface Message {
  readonly subject: string;
  readonly text: string;
}

/** Where the vault has the open problems. No copy, lock or audit covers `canary/`, and every release accepts it. */
export const MESSAGES_PREFIX = 'canary/messages/';

/** A problem that the watchdog has seen, and that has not ended. */
export const OpenProblem = z.strictObject({
  subject: z.string(),
  id: z.string(),
  /** The runs that have seen it before its message was sent. */
  runs: z.int(),
  isSent: z.boolean(),
});
export type OpenProblem = z.infer<typeof OpenProblem>;

/** What one run of the watchdog has seen. */
export interface Observation {
  readonly findings: readonly MessageFinding[];
  /** Whether a check of this subject could not run. Its earlier problems may then still exist. */
  readonly isUnchecked: (subject: string) => boolean;
}

/** A check that cannot run raises its alarm in the third run, so that a short outage calls nobody. */
const RUNS_UNTIL_UNKNOWN_IS_SENT = 3;

/** The code of a failed backup names its slot. By its cause, the next such failure is the same problem. */
const getProblemId = ({ alarm, problem, cause, code }: MessageFinding): string =>
  `${alarm} ${problem} ${cause ?? code}`;

const getKey = ({ subject, id }: Pick<OpenProblem, 'subject' | 'id'>): string => `${subject} ${id}`;

const getFindingKey = (finding: MessageFinding): string =>
  getKey({ subject: finding.subject, id: getProblemId(finding) });

/** The open problems after a run, in a fixed order. The result equals `before` as long as nothing changes. */
export function trackProblems(before: readonly OpenProblem[], { findings, isUnchecked }: Observation): OpenProblem[] {
  const known = new Map(before.map((each) => [getKey(each), each]));
  const open = new Map([...known].filter(([, { subject }]) => isUnchecked(subject)));

  for (const finding of findings.filter(({ alarm }) => alarm !== undefined)) {
    const key = getFindingKey(finding);
    const earlier = known.get(key);
    const isWaiting = finding.level === 'show';

    if (earlier?.isSent === true) open.set(key, earlier);
    else if (!isWaiting) {
      const runs = Math.min((earlier?.runs ?? 0) + 1, RUNS_UNTIL_UNKNOWN_IS_SENT);
      open.set(key, { subject: finding.subject, id: getProblemId(finding), runs, isSent: false });
    }
  }

  return [...open].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, problem]) => problem);
}

export type DueProblem = Problem<MessageFinding & Symptom>;

/** The problems whose message is due, one for each cause. Those that page come first. */
export function listDueProblems(open: readonly OpenProblem[], findings: readonly MessageFinding[]): DueProblem[] {
  const unsent = new Map(open.filter(({ isSent }) => !isSent).map((each) => [getKey(each), each.runs]));
  const due = findings.filter((finding) => {
    const neededRuns = finding.severity === 'unknown' ? RUNS_UNTIL_UNKNOWN_IS_SENT : 1;
    return finding.level !== 'show' && (unsent.get(getFindingKey(finding)) ?? 0) >= neededRuns;
  });

  return groupSymptoms(due.map((each) => ({ ...each, state: each.level === 'page' ? 'fail' : 'warn' }) as const));
}

export function markSent(open: readonly OpenProblem[], { main, others }: DueProblem): OpenProblem[] {
  const sent = new Set([main, ...others].map(getFindingKey));
  return open.map((each) => (sent.has(getKey(each)) ? { ...each, isSent: true } : each));
}

/** The last line of a message. Networks in several accounts or Regions may have the same name, and so may their stacks. */
export const describeOrigin = ({ account, region }: Readonly<Record<'account' | 'region', string>>): string =>
  `Account ${account}, Region ${region}. Run commands with credentials for that account, and with AWS_REGION=${region}.`;

/** SNS accepts a subject of fewer than 100 printable ASCII characters. */
const MAX_SUBJECT_LENGTH = 99;
/** A cause may quote a program's output. */
const MAX_FIELD_LENGTH = 4000;
/** The further findings of one cause that a message quotes. */
const MAX_OTHER_FINDINGS = 10;

export function formatProblemMessage(problem: DueProblem, network: string, { formatCommand }: Setup): Message {
  const { main, others, names } = problem;
  const alarms = new Set([main, ...others].map(({ alarm }) => alarm));
  const urgency = main.level === 'page' ? 'act now' : 'act within one business day';
  const cause = describeProblem(problem);
  const further = others.filter((each) => each.problem !== main.problem || each.alarm !== main.alarm);

  const fields = [
    `Concerns: ${names.join(', ')} (network ${network})`,
    `Cause: ${cause}`,
    ...further.slice(0, MAX_OTHER_FINDINGS).map(({ message }) => `Also: ${message}`),
    `Remedy: ${main.remedy ?? 'Follow the runbook.'}`,
    `Alarm: ${[...alarms].join(', ')} (${urgency})`,
    `Present state: ${formatCommand('status')}`,
    `Runbook: ${formatCommand(`status --runbook ${main.alarm}`)}`,
  ];
  return toMessage(`${main.alarm} in ${network}: ${names.join(', ')}`, fields);
}

/** SNS accepts 256 KiB. The fields of one problem have at most 192,000 bytes. */
const MAX_TEXT_BYTES = 250_000;
const SEPARATOR = `\n${'-'.repeat(40)}\n\n`;

/** A message about one or several problems. */
export interface SharedMessage<Item> {
  readonly message: Message;
  readonly items: readonly Item[];
}

/** Joins messages in their order, as far as they fit. SNS suspends an address that gets more than ten mails a second. */
export function joinMessages<Item>(items: readonly Item[], format: (item: Item) => Message): SharedMessage<Item>[] {
  const groups: { subject: string; texts: string[]; items: Item[]; bytes: number }[] = [];
  for (const item of items) {
    const { subject, text } = format(item);
    const bytes = new TextEncoder().encode(SEPARATOR + text).length;

    let group = groups.at(-1);
    if (group === undefined || group.bytes + bytes > MAX_TEXT_BYTES) {
      group = { subject, texts: [], items: [], bytes: 0 };
      groups.push(group);
    }
    group.texts.push(text);
    group.items.push(item);
    group.bytes += bytes;
  }

  return groups.map((group) => {
    const more = group.items.length === 1 ? '' : ` (and ${group.items.length - 1} more)`;
    const subject = group.subject.slice(0, MAX_SUBJECT_LENGTH - more.length) + more;
    return { message: { subject, text: group.texts.join(SEPARATOR) }, items: group.items };
  });
}

export const formatTestMessage = (network: string, sender: string): Message =>
  toMessage(`TEST in ${network}: nothing is wrong`, [
    `This is a test, and needs no action. ${sender} ran \`ledgerhold notify test\` for the network ${network}.`,
    'A real message names the node, the cause and the remedy of a new problem.',
  ]);

function toMessage(title: string, fields: readonly string[]): Message {
  const lines = fields.map((field) => maskSecretWords(field.replace(/\s+/g, ' ')).slice(0, MAX_FIELD_LENGTH));
  return {
    subject: `Ledgerhold: ${title}`.replace(/[^ -~]/g, '?').slice(0, MAX_SUBJECT_LENGTH),
    text: `${lines.join('\n\n')}\n`.toWellFormed(),
  };
}

/** The forms in which programs print a name and its value as several words: JSON, options, settings and a header. */
const NAMED_VALUE =
  /"[\w.-]+": "[^"]*"|--[\w-]+ (?!-)\S+|\bpassword = ?\S+|\b\w+=(?:'[^']*'|"[^"]*")|\bauthorization: \w+ \S+/gi;

/**
 * Errors lose their secrets where they are made, but may quote another program. This masks no whole sentence, because
 * there, what follows "password:" is no secret, and neither is the name in the ARN of a secret.
 */
const maskSecretWords = (text: string): string =>
  text
    .replace(/\b(Bearer|Basic) [\w.~+/=-]{16,}/g, '$1 ***')
    .replace(/\beyJ[\w-]+\.[\w-]+\.[\w-]*/g, '***')
    .replaceAll('" : "', '": "')
    .replace(NAMED_VALUE, maskCredentials)
    .replace(/\S+/g, (word) => (/^\W*arn:[^=]*$/.test(word) ? word : maskCredentials(word)));

const Failure = z.strictObject({ message: z.string(), remedy: z.string() });

/** Only a subscription by email has an `address`, because a URL may be a secret. */
const Subscription = z.strictObject({ protocol: z.string(), address: z.string().optional(), isConfirmed: z.boolean() });
export type Subscription = z.infer<typeof Subscription>;

/** A topic of a deployment. That of the pages is listed only if a pager is configured. */
export const SubscribedTopic = z.strictObject({
  kind: z.enum(['alarms', 'pages', 'messages']),
  arn: z.string(),
  subscriptions: z.array(Subscription),
});
export type SubscribedTopic = z.infer<typeof SubscribedTopic>;

/** The watchdog's answer to a request for a test message. */
export const MessageTest = z.discriminatedUnion('outcome', [
  z.strictObject({ outcome: z.literal('not sent'), failure: Failure }),
  /** SNS has accepted the message, but does not say who gets it. */
  z.strictObject({ outcome: z.literal('receivers unknown'), failure: Failure }),
  z.strictObject({ outcome: z.literal('sent'), subscriptions: z.array(Subscription) }),
]);
export type MessageTest = z.infer<typeof MessageTest>;

/** The SNS topic for messages. Both methods reject with a `LedgerholdError`. */
export interface MessageTopic {
  /** `isStaggered` first waits up to a minute, at random. It is for functions of which many may send at once. */
  publish(message: Message, options?: { readonly isStaggered?: boolean }): Promise<void>;
  listSubscriptions(): Promise<Subscription[]>;
}

/** The variable with the topic's ARN. It is optional, because an update does not change code and variables at once. */
export const MESSAGE_TOPIC = 'MESSAGE_TOPIC';

/** The watchdog's variables with the topics whose subscriptions it lists. They are optional for the same reason. */
export const TOPIC_VARIABLES = { alarms: 'ALARM_TOPIC', pages: 'PAGER_TOPIC', messages: MESSAGE_TOPIC } as const;

/** The variable with the name of the stack that has the config, for the commands in the messages about members. */
export const CONFIG_STACK = 'CONFIG_STACK';

/** Tells the open problems of the members from those of the watchdog's schedules. */
export const MEMBERS_SCHEDULE = 'members';

/** The stack output with the watchdog's ARN. */
export const WATCHDOG_OUTPUT = 'LedgerholdWatchdog';
