import { isDeepStrictEqual } from 'node:util';
import {
  formatProblemMessage,
  formatTestMessage,
  joinMessages,
  listDueProblems,
  type MessageTest,
  type MessageTopic,
  markSent,
  type Observation,
  type OpenProblem,
  trackProblems,
} from '#core/checks/messages.ts';
import type { Setup } from '#core/checks/remedy.ts';
import { type LedgerholdError, readOrElse } from '#core/errors.ts';
import type { Journal } from '#core/ports.ts';
import type { VaultPorts } from '#core/vault.ts';
import { readOpenProblems, storeOpenProblems } from '#vault/records/messages.ts';

/** The messages of a function that measures problems, which say what is wrong. Neither method rejects if SNS or the vault fails. */
export interface Messenger {
  /** Sends one message with the new problems. Makes no request if this instance's last run has seen the same. */
  sendNewProblems(run: MeasuringRun): Promise<void>;
  sendTest(network: string, sender: string): Promise<MessageTest>;
}

export interface MeasuringRun extends Observation {
  readonly network: string;
  /** Tells the watchdog's schedules and the deliveries apart. */
  readonly schedule: string;
  readonly setup: Setup;
  /** Many schedules of this kind may run at once. */
  readonly isStaggered?: boolean;
}

interface MessengerPorts extends VaultPorts {
  readonly topic: MessageTopic;
  readonly journal: Journal;
}

/** What an instance of the function knows from its last run for a schedule. */
interface Memory {
  readonly at: number;
  readonly problems: readonly OpenProblem[];
  /** False if the vault may say something else, because it could not be read or written. */
  readonly isStored: boolean;
}

/** The watchdog's runs are 5 minutes apart. After a longer time, another instance has had one, and may have stored a change. */
const MEMORY_MS = 7.5 * 60_000;

export function createMessenger(ports: MessengerPorts): Messenger {
  const memories = new Map<string, Memory>();

  return {
    sendNewProblems: async (run) => {
      memories.set(run.schedule, await sendNewProblems(ports, run, memories.get(run.schedule)));
    },
    sendTest: (network, sender) => sendTest(ports.topic, network, sender),
  };
}

async function sendNewProblems(ports: MessengerPorts, run: MeasuringRun, memory: Memory | undefined): Promise<Memory> {
  const { vault, clock, topic, journal } = ports;
  const at = clock.now().getTime();
  const logFailure = (what: string) => (error: LedgerholdError) => {
    journal.failure(what, { schedule: run.schedule }, error);
    return undefined;
  };

  const isCurrent = memory !== undefined && at - memory.at < MEMORY_MS;
  const isKnown = isCurrent && memory.isStored;
  const stored = isKnown
    ? memory.problems
    : await readOrElse(() => readOpenProblems(vault, run.schedule), logFailure('sent messages not read'));

  // If nothing says what was sent, a second message is better than none.
  const before = isCurrent ? memory.problems : (stored ?? memory?.problems ?? []);
  let problems = trackProblems(before, run);

  // Problems that do not fit into the first message follow in the next runs.
  const due = listDueProblems(problems, run.findings);
  const [first] = joinMessages(due, (problem) => formatProblemMessage(problem, run.network, run.setup));
  if (first !== undefined) {
    const publish = async () => {
      await topic.publish(first.message, { isStaggered: run.isStaggered === true });
      journal.note('message sent', { subject: first.message.subject });
      return first.items;
    };
    for (const sent of (await readOrElse(publish, logFailure('message not sent'))) ?? [])
      problems = markSent(problems, sent);
  }

  if (stored === undefined) return { at, problems, isStored: false };
  if (isDeepStrictEqual(problems, stored)) return { at, problems, isStored: true };

  const store = () => storeOpenProblems(vault, run.schedule, problems).then(() => true);
  return { at, problems, isStored: (await readOrElse(store, logFailure('sent messages not recorded'))) === true };
}

function sendTest(topic: MessageTopic, network: string, sender: string): Promise<MessageTest> {
  const send = async (): Promise<MessageTest> => {
    await topic.publish(formatTestMessage(network, sender));
    return readOrElse(
      async () => ({ outcome: 'sent', subscriptions: await topic.listSubscriptions() }) as const,
      ({ message, remedy }) => ({ outcome: 'receivers unknown', failure: { message, remedy } }) as const,
    );
  };

  return readOrElse(send, ({ message, remedy }) => ({ outcome: 'not sent', failure: { message, remedy } }) as const);
}
