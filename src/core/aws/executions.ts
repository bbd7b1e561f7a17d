import { defineError, type ErrorKind, LedgerholdError } from '../errors.ts';
import { tryParseJson } from '../parsing/json.ts';
import { getRegionPartition } from './partitions.ts';

/** Where a network is deployed. */
export interface AwsEnvironment {
  readonly account: string;
  readonly region: string;
}

/** One execution of a state machine. */
export interface Execution {
  readonly id: string;
  readonly status: 'running' | 'succeeded' | 'failed' | 'timed out' | 'aborted';
  readonly startedAt: Date;
  readonly input: unknown;
  /** The execution's result, if it succeeded. */
  readonly output: unknown;
  /** The execution's error, if it failed. `cause` may be the JSON of a Lambda's error. */
  readonly error?: { readonly name: string; readonly cause: string };
}

export interface EnteredState {
  /** Number of the event in the execution's history, ascending. */
  readonly event: number;
  readonly state: string;
  readonly at: Date;
  /** The component that is being captured; undefined outside of captures. */
  readonly component: string | undefined;
}

/** The executions of one state machine. Rejects only with errors of this file. */
export interface Executions {
  /**
   * Starts an execution and resolves to its id. If one with the same name and input is running, resolves to that one.
   * If one with this name has ended, rejects with `ExecutionNameTaken`.
   */
  start(name: string, input: object): Promise<string>;
  /** Fetches an execution. Undefined if it does not exist, or ended more than 90 days ago. */
  describe(id: string): Promise<Execution | undefined>;
  listRunning(): Promise<readonly string[]>;
  /** Continues a failed execution after its last finished step. */
  redrive(id: string): Promise<void>;
  /** The states entered after event `after`, oldest first; at most the newest `limit`. */
  listEnteredStates(id: string, after: number, limit: number): Promise<readonly EnteredState[]>;
}

/** `arn:aws:states:…`. The Region decides the partition. */
export function buildStateMachineArn({ account, region }: AwsEnvironment, name: string): string {
  return `arn:${getRegionPartition(region)}:states:${region}:${account}:stateMachine:${name}`;
}

const CONSOLE_HOSTS: Readonly<Record<string, string>> = {
  'aws-cn': 'console.amazonaws.cn',
  'aws-us-gov': 'console.amazonaws-us-gov.com',
};

/** The page of a state machine in the AWS console. */
export function buildStateMachineUrl(deployment: AwsEnvironment, name: string): string {
  const host = CONSOLE_HOSTS[getRegionPartition(deployment.region)] ?? 'console.aws.amazon.com';
  return `https://${host}/states/home?region=${deployment.region}#/statemachines/view/${buildStateMachineArn(deployment, name)}`;
}

export const buildExecutionArn = (deployment: AwsEnvironment, machine: string, name: string): string =>
  `${buildStateMachineArn(deployment, machine).replace(':stateMachine:', ':execution:')}:${name}`;

/** Whether a lease is held by an execution on AWS, and not by a process. */
export const isExecutionArn = (leaseHolder: string): boolean =>
  /^arn:[\w-]+:states:[\w-]+:\d{12}:execution:/.test(leaseHolder);

/** Whether a lease is held by an execution in this account and Region. */
export const isExecutionIn = ({ account, region }: AwsEnvironment, leaseHolder: string): boolean =>
  leaseHolder.startsWith(`arn:${getRegionPartition(region)}:states:${region}:${account}:execution:`);

/**
 * At most 80 characters, without a colon. A name cannot be used again for 90 days, but a slot may run again after a
 * failure. So the name has the start time in milliseconds.
 */
export function buildExecutionName(node: string, slot: string, now: Date): string {
  const stripDisallowedCharacters = (text: string) => text.replaceAll(/[^\w.-]/g, '');
  return `${node}-${stripDisallowedCharacters(slot).slice(0, 40)}-${now.getTime().toString(36)}`;
}

/** The network is not deployed there, or this identity may not see it. */
export const NotDeployed = defineError('NotDeployed', 'usage');

export const StepFunctionsRefused = defineError('StepFunctionsRefused', 'usage');

/** Another execution had this name within the last 90 days. */
export const ExecutionNameTaken = defineError('ExecutionNameTaken', 'usage');

export const StepFunctionsUnavailable = defineError('StepFunctionsUnavailable', 'external');

/** The execution was stopped or timed out, so it has no error of its own. */
export const ExecutionAborted = defineError('ExecutionAborted', 'external');

/** A failure on AWS. It has the name and the exit code of the original error. */
export class FailedOnAws extends LedgerholdError {
  override readonly name: string;
  readonly kind: ErrorKind;
  constructor(name: string, kind: ErrorKind, message: string, remedy: string) {
    super(message, remedy);
    this.name = name;
    this.kind = kind;
  }
}

/** Lambda passes on only an error's name and message, so a remedy travels in the message, after this text. */
const REMEDY_LABEL = '\nRemedy: ';

export const appendRemedy = (message: string, remedy: string): string => `${message}${REMEDY_LABEL}${remedy}`;

/** Reads a failure's `Cause`. A Lambda's is JSON with `errorMessage`; any other is the message itself. */
export function parseCause(cause: string = ''): { readonly message: string; readonly remedy?: string } {
  if (cause === '') return { message: 'Step Functions gave no cause, as when a step times out' };

  const { errorMessage } = Object(tryParseJson(cause));
  const text = typeof errorMessage === 'string' ? errorMessage : cause;
  const [message = '', remedy] = text.split(REMEDY_LABEL);
  return { message, ...(remedy !== undefined && { remedy }) };
}

export const parseCauseMessage = (cause: string): string => parseCause(cause).message;
