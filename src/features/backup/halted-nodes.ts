import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { isSetNode } from '../../config/order.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import type { LedgerholdError } from '../../core/errors.ts';
import { getErrorCode } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';
import { runDetachedCommandOrThrow } from '../../io/process/command.ts';
import { isHolderDeadOrMachineRebooted } from '../../local/holder.ts';
import { getSetLedger, listNonDatabaseComponents } from '../../protocols/registry.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import {
  GATE,
  HaltAbandoned,
  HaltedElsewhere,
  type HaltPorts,
  LeftStopped,
  restartAbandonedServices,
} from './capture/halts.ts';

/**
 * The component name in a halt note when all writers of a node's databases are stopped, not one component's service.
 */
export const WRITERS = 'writers';

const getHaltNotesFolder = ({ path }: LoadedConfig): string => path('.ledgerhold/halted');

/** Creates the ports for stopping and starting the config's services. Halt notes are stored next to the config. */
export function createHaltPorts(ctx: LoadedConfig, clock: Clock): HaltPorts {
  const options = { cwd: ctx.path('.'), env: omitSecretVariables(ctx.secrets.env, ctx.config) };
  // This signal never aborts: starting a service must not be interrupted, and has its own timeouts.
  const { signal } = new AbortController();
  return {
    folder: getHaltNotesFolder(ctx),
    clock,
    service: {
      ...createNodePorts(ctx, () => clock.now(), signal),
      run: (command, withinSeconds) => runDetachedCommandOrThrow(command, withinSeconds, options),
    },
  };
}

/** The result of restarting a node that a killed run left stopped. */
export interface RestartReport {
  readonly text: string;
  /** What to do if the node still does not run. */
  readonly remedy?: string;
}

/** Starts the nodes that a killed backup left stopped, and opens the gates that a killed restore left closed. */
export async function restartNodesAndReopenGates(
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
          text:
            component === GATE
              ? `users can reach ${node} again: a restore had closed its gate at ${at}, and had not opened it again`
              : `${node} runs again: a backup had stopped it at ${at}, and had not started it again`,
        }
      : { text: `${error.name}: ${error.message}`, remedy: error.remedy },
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
): Promise<void> {
  for (const { text, remedy } of await restartNodesAndReopenGates(ctx, clock, warn)) {
    warn(remedy === undefined ? text : `${text}. ${remedy}`);
  }
}

const Note = z.object({ node: z.string(), component: z.string(), at: z.string(), holder: z.string().nullable() });

/** Returns the error that explains that a backup has stopped the node. Undefined if none has. */
export async function findErrorIfNodeHalted(ctx: LoadedConfig, node: string): Promise<LedgerholdError | undefined> {
  const folder = getHaltNotesFolder(ctx);
  const names = await readdir(folder).catch(createMissingFileFallback<string[]>([]));
  for (const name of names.filter((each) => each.endsWith('.json'))) {
    const file = join(folder, name);
    const text = await readFile(file, 'utf8').catch(createMissingFileFallback(''));
    if (text === '') continue;
    const note = Note.parse(JSON.parse(text));
    if (note.node !== node || note.component === GATE) continue;
    if (note.holder === null) return new LeftStopped(node, note.at);
    return isHolderDeadOrMachineRebooted(note.holder)
      ? new HaltAbandoned(node, note.at)
      : new HaltedElsewhere(node, note.at, file);
  }
  return undefined;
}

/** Returns a fallback for a missing file: the run that wrote a halt note may just have removed it. */
const createMissingFileFallback =
  <T>(fallback: T) =>
  (error: unknown): T => {
    if (getErrorCode(error) === 'ENOENT') return fallback;
    throw error;
  };
