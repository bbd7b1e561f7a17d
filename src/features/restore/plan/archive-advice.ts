import { findArchive } from '#config/sets/archives.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Context } from '../../shared/context.ts';
import { listRequestedNodes, type NodeChoice } from '../contracts/request.ts';

/** The errors that mean that a node has no usable snapshot or log. */
const NOTHING_LEFT = new Set(['NoSafeSet', 'NoSuchSet', 'RepairNeeded', 'LogMissing']);

/** Adds the archives of the requested nodes to the remedy of an error that says that nothing else is left. */
export function suggestArchives(ctx: Context | undefined, request: NodeChoice, error: unknown): unknown {
  if (ctx === undefined || !(error instanceof LedgerholdError) || !NOTHING_LEFT.has(error.name)) return error;
  const advice = [...new Set(listRequestedNodes(request))].flatMap((node) => {
    const archive = findArchive(ctx.config, node);
    if (archive === undefined) return [];
    const command = ctx.formatCommand(['restore', 'run', '--node', archive.name], { identity: 'kms' });
    return `If nothing else is left of ${node}, restore its archive: create empty databases in RDS with the old identifiers, and run \`${command}\` inside their VPC.`;
  });
  return Object.assign(error, { remedy: [error.remedy, ...advice].join(' ') });
}
