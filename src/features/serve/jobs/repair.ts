import type { HealthFinding } from '#core/checks/findings.ts';
import { getErrorMessage } from '#core/errors.ts';
import { settlesWithin } from '#io/async/time-limit.ts';
import { pause } from '#local/timers.ts';
import { logWarning } from '../../shared/log.ts';
import type { MonitorPorts } from '../alarms/monitor.ts';
import type { ServeContext } from '../context.ts';
import { repairStoredNode } from './read-back.ts';

/** The longest time for which a repair delays the alarms. A large file, or a vault that hangs, must not hide damage. */
const REPAIR_SECONDS = 120;

const getKey = ({ subject, message }: HealthFinding): string => `${subject} ${message}`;

/** Creates the step that puts back what the checks have found damaged. A repair that takes long goes on in the background. */
export function createRepair(ctx: ServeContext): NonNullable<MonitorPorts['repair']> {
  // If both copies are damaged, reading them at every check would change nothing. The read-back tries again.
  let tried = new Set<string>();
  const running = new Set<string>();

  const repairNode = async (node: string, findings: readonly HealthFinding[], signal: AbortSignal) => {
    running.add(node);
    try {
      const searches = findings.some(({ problem }) => problem !== 'FILE_DAMAGED');
      const { failure } = await repairStoredNode(ctx, { node, searches }, signal);
      if (failure === undefined) for (const finding of findings) tried.add(getKey(finding));
    } catch (error) {
      // Not even a bug may keep the alarm from being raised.
      if (!signal.aborted) logWarning(ctx, `${node}: not repaired: ${getErrorMessage(error)}`);
    } finally {
      running.delete(node);
    }
  };

  return async ({ findings }, signal) => {
    if (ctx.config.secondVault === undefined) return false;
    const damage = findings.filter(({ alarm }) => alarm === 'SET_DAMAGED');
    tried = tried.intersection(new Set(damage.map(getKey)));

    const untried = damage.filter((finding) => !tried.has(getKey(finding)));
    const listOfNode = (node: string) => untried.filter(({ nodes }) => nodes.includes(node));
    const nodes = [...new Set(untried.flatMap((finding) => finding.nodes)).difference(running)];
    if (nodes.length === 0) return false;

    const repairs = Promise.all(nodes.map((node) => repairNode(node, listOfNode(node), signal)));
    await settlesWithin(REPAIR_SECONDS, repairs, pause, signal);
    return true;
  };
}
