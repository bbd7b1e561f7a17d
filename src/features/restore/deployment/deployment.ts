import type { ProblemFinding } from '#core/checks/results.ts';
import { defineError } from '#core/errors.ts';
import { runProgram } from '#io/process/program.ts';
import type { Context } from '../../shared/context.ts';

/** A unit, a Compose or ECS service, or a Kubernetes Deployment of a node. */
export interface Service {
  readonly name: string;
  /** `changing`: it starts, stops, or is about to be started again. */
  readonly state: 'up' | 'changing' | 'down';
  /** The result of its health check or readiness probe. Undefined if it has none. */
  readonly isHealthy?: boolean | undefined;
  /** Default: its name decides. */
  readonly isApp?: boolean;
}

export interface Obstacle extends ProblemFinding<string> {
  /** Another user or machine may not have it, so `doctor` only warns. */
  readonly isLocal?: boolean;
  /** A recovery continues, and leaves the stop and the start to a person. */
  readonly leavesToPerson?: boolean;
}

/**
 * What runs a node. The questions change nothing, and reject with `DeploymentUnreadable`. Stopping, holding down and
 * starting are the commands of `buildNodeControl`, because a person reads them first.
 */
export interface LiveDeployment {
  /** Could this user stop and start the node now? The level `fail` says no. */
  listObstacles(): Promise<Obstacle[]>;
  /** Without its PostgreSQL. Empty if the deployment does not know them. */
  listServices(): Promise<Service[]>;
}

export const DeploymentUnreadable = defineError('DeploymentUnreadable', 'external');

export const toLocalObstacle = (text: string, remedy: string): Obstacle => ({
  problem: 'LOCAL_OBSTACLE',
  level: 'fail',
  text,
  remedy,
  isLocal: true,
});

export type Asker = Pick<Context, 'childEnv' | 'signal'>;

export interface Answer {
  readonly isOk: boolean;
  readonly output: string;
  /** On one line. */
  readonly error: string;
}

/** kubectl itself gives up on a silent server after about half a minute. */
const TIMEOUT_SECONDS = 60;

/** Runs a shell command that changes nothing. Like the commands of a recovery, it has no terminal. */
export async function askShell({ childEnv, signal }: Asker, command: string, cwd?: string): Promise<Answer> {
  const { status, stdout, stderr } = await runProgram(
    { argv: ['sh', '-c', command], environment: childEnv, ...(cwd !== undefined && { cwd }) },
    { signal, timeoutSeconds: TIMEOUT_SECONDS },
  );
  const error = stderr.split('\n').slice(-3).join('; ') || `it exited with ${status}`;
  return { isOk: status === 0, output: stdout.toString().trim(), error };
}

export function requireOutput({ isOk, output, error }: Answer, program: string, remedy: string): string {
  if (isOk) return output;
  throw new DeploymentUnreadable(`${program} cannot be asked: ${error}`, remedy);
}

export function parseAnswer<T>(program: string, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw new DeploymentUnreadable(`the answer of ${program} cannot be read`, `Install a current ${program}.`, {
      cause,
    });
  }
}
