import { SecondsOrZero } from '#protocols/schema/values.ts';
import type { VaultContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { StartOptions } from './start-node.ts';

export interface StartRequest {
  /** A command that starts the node's software on the restored databases. */
  readonly start?: string;
  /** A URL that answers with 2xx while the node is healthy. */
  readonly healthy?: string;
  /** How long the node must stay healthy, such as `5 minutes`. */
  readonly stay?: string;
}

/** Validates what a drill starts at its end. Undefined without `start`. Throws `UsageError` or `ConfigInvalid`. */
export function resolveStartOptions(
  ctx: VaultContext,
  { start, healthy, stay }: StartRequest,
): StartOptions | undefined {
  if (start === undefined) {
    if (healthy === undefined && stay === undefined) return undefined;
    throw new UsageError('--healthy and --stay need --start', 'Add --start COMMAND.');
  }
  if (stay !== undefined && healthy === undefined) {
    throw new UsageError(
      '--stay needs --healthy',
      'Without it, the command decides how long to check, and then exits with 0.',
    );
  }
  if (healthy !== undefined && !/^https?:$/.test(URL.parse(healthy)?.protocol ?? '')) {
    throw new UsageError(
      `${healthy} is not the address of a health check`,
      'Write it as http://127.0.0.1:7000/health.',
    );
  }
  const seconds = SecondsOrZero.safeParse(stay ?? '60 seconds');
  if (!seconds.success) throw new UsageError(`--stay ${stay} is not a duration`, 'Write it as 90 seconds.');
  // Throws for an invalid config: its secrets are unknown then, so `childEnv` would pass them to the command.
  ctx.findConfig();
  return {
    command: start,
    ...(healthy && { healthy }),
    staySeconds: seconds.data,
    cwd: ctx.resolvePath('.'),
    environment: ctx.childEnv,
    onWaiting: (problem) => ctx.report({ type: 'progress', message: `not healthy yet: ${problem}` }),
  };
}
