import { ALARMS, type AlarmName } from '#core/alarms/alarms.ts';
import type { MessageFinding } from '#core/checks/messages.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import type { Journal } from '#core/ports.ts';

type Subject = Readonly<{ node?: string; key?: string }>;

interface FailedMeasurement {
  readonly name: string;
  readonly about: Subject;
  readonly error: unknown;
}

/** Keeps one failed measurement from ending the others. */
export interface Measurer {
  readonly failures: readonly FailedMeasurement[];
  /** The problems that the measurements have returned. */
  readonly findings: readonly MessageFinding[];
  /** Resolves to false, and logs the error, if the measurement fails. */
  tryMeasure(
    name: string,
    about: Subject,
    measure: () => Promise<readonly MessageFinding[]> | Promise<void>,
  ): Promise<boolean>;
  /** Fails the Lambda if any measurement threw an unexpected error. Call it after all measurements. */
  throwUnexpectedError(): void;
}

export function createMeasurer(journal: Journal): Measurer {
  const failures: FailedMeasurement[] = [];
  const findings: MessageFinding[] = [];

  return {
    failures,
    findings,
    tryMeasure: async (name, about, measure) => {
      try {
        findings.push(...((await measure()) ?? []));
        return true;
      } catch (error) {
        failures.push({ name, about, error });
        journal.failure('not measured', { measure: name, ...about }, error);
        return false;
      }
    },
    throwUnexpectedError: () => {
      const bug = failures.find(({ error }) => !(error instanceof LedgerholdError));
      if (bug !== undefined) throw bug.error;
    },
  };
}

/** A problem that has a gauge, but no check. Its text identifies it. */
export const toMeasuredFinding = (
  alarm: AlarmName,
  subject: string,
  { text, remedy }: { readonly text: string; readonly remedy?: string | undefined },
): MessageFinding => ({
  subject,
  nodes: [],
  severity: 'fail',
  level: ALARMS[alarm].level,
  problem: alarm,
  code: text,
  message: text,
  remedy,
  alarm,
});

export function toUnmeasuredFinding(
  { about, error }: FailedMeasurement,
  network: string,
  alarm: AlarmName,
): MessageFinding {
  const known = error instanceof LedgerholdError ? error : undefined;
  const text = `the watchdog cannot check the backups: ${getErrorMessage(error)}`;
  const finding = toMeasuredFinding(alarm, about.node ?? network, { text, remedy: known?.remedy });

  // The text has the id of the failed request, so it differs each time.
  return { ...finding, severity: 'unknown', cause: known?.name ?? 'UnexpectedError' };
}
