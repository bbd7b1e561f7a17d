import { join } from 'node:path';
import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import { omitSecretVariables } from '#config/secrets.ts';
import type { LedgerholdError } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import { runDetachedCommandOrThrow } from '#io/process/command.ts';
import { getSetLedger, listNonDatabaseComponents } from '#protocols/registry.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { createNodePorts } from '../shared/ledgers/ledger-ports.ts';
import { findConfigStateFolders } from '../shared/state.ts';
import {
  GATE,
  HaltAbandoned,
  HaltedElsewhere,
  type HaltPorts,
  isHolderGone,
  LeftStopped,
  readHaltNotes,
  restartAbandonedServices,
} from './capture/halts.ts';

/**
 * The component name in a halt note when all writers of a node's databases are stopped, not one component's service.
 */
export const WRITERS = 'writers';

function findHaltNoteFolders(ctx: LoadedConfig): Required<Pick<HaltPorts, 'folder' | 'otherFolders'>> {
  const { current, others } = findConfigStateFolders(ctx);
  return { folder: join(current, 'halted'), otherFolders: others.map((folder) => join(folder, 'halted')) };
}

/** Whether a backup stops the node, or a service of it. */
export const isEverStopped = (node: SetNode): boolean =>
  getSetLedger(node.protocol).writers?.(node) !== undefined ||
  listNonDatabaseComponents(node).some(({ halts }) => halts !== undefined);

/** Says that this user cannot see which nodes a service has stopped. Undefined if it can, or if no node is ever stopped. */
export function describeUnreadableServiceState(ctx: LoadedConfig): string | undefined {
  const { unreadable } = findConfigStateFolders(ctx);
  if (unreadable === undefined || !ctx.config.nodes.filter(isSetNode).some(isEverStopped)) return undefined;
  return `this user may not read ${unreadable}, and cannot see whether the service has stopped a node. Run this as the service’s user`;
}

/** Creates the ports for stopping and starting the config's services. Halt notes are stored in the state folder. */
export function createHaltPorts(ctx: LoadedConfig, clock: Clock): HaltPorts {
  const options = { cwd: ctx.path('.'), env: omitSecretVariables(ctx.secrets.env, ctx.config) };
  // This signal never aborts: starting a service must not be interrupted, and has its own timeouts.
  const { signal } = new AbortController();
  return {
    ...findHaltNoteFolders(ctx),
    clock,
    service: {
      ...createNodePorts(ctx, () => clock.now(), signal),
      run: (command, withinSeconds) => runDetachedCommandOrThrow(command, withinSeconds, options),
    },
  };
}

/** The result of restarting a node that a killed run left stopped. */
export interface RestartReport {
  readonly node: string;
  readonly text: string;
  /** What to do if the node still does not run. */
  readonly remedy?: string;
}

/** Starts the nodes that a killed backup left stopped, and opens the gates that a killed restore left closed. */
export async function resumeHaltedNodes(
  ctx: LoadedConfig,
  clock: Clock,
  reportProgress: (line: string) => void = () => {},
): Promise<RestartReport[]> {
  const nodes = ctx.config.nodes.filter(isSetNode);
  const results = await restartAbandonedServices(
    createHaltPorts(ctx, clock),
    ({ node, component }) => {
      const found = nodes.find(({ name }) => name === node);
      if (found !== undefined && component === WRITERS) return getSetLedger(found.protocol).writers?.(found);
      if (found !== undefined && component === GATE) return getSetLedger(found.protocol).gate?.(found);
      return found && listNonDatabaseComponents(found).find((each) => each.component === component)?.halts;
    },
    ({ node, component, at }) =>
      reportProgress(
        component === GATE
          ? `a restore had closed the gate of ${node} at ${at}, and had not opened it again: opening it`
          : `a backup had stopped ${node} at ${at}, and had not started it again: starting it`,
      ),
  );
  return results.map(({ node, component, at, error }) =>
    error === undefined
      ? {
          node,
          text:
            component === GATE
              ? `users can reach ${node} again: a restore had closed its gate at ${at}, and had not opened it again`
              : `${node} runs again: a backup had stopped it at ${at}, and had not started it again`,
        }
      : { node, text: error.message, remedy: error.remedy },
  );
}

/**
 * Restarts the nodes that a killed run left stopped, and reports each result as a warning: a node that does not start
 * must not prevent the backup of the others. Call it before running backups.
 */
export async function restartStoppedNodesOrWarn(
  ctx: LoadedConfig,
  clock: Clock,
  warn: (line: string) => void,
): Promise<RestartReport[]> {
  const blind = describeUnreadableServiceState(ctx);
  if (blind !== undefined) warn(blind);
  const reports = await resumeHaltedNodes(ctx, clock, warn);
  for (const { text, remedy } of reports) warn(remedy === undefined ? text : `${text}. ${remedy}`);
  return reports;
}

/** Returns the error that explains that a backup has stopped the node. Undefined if none has. */
export async function findErrorIfNodeHalted(ctx: LoadedConfig, node: string): Promise<LedgerholdError | undefined> {
  for (const { note, file } of await readHaltNotes(findHaltNoteFolders(ctx))) {
    if (note.node !== node || note.component === GATE) continue;
    if (note.holder === null) return new LeftStopped(node, note.at);
    return (await isHolderGone(note.holder, file))
      ? new HaltAbandoned(node, note.at)
      : new HaltedElsewhere(node, note.at, file);
  }
  return undefined;
}
