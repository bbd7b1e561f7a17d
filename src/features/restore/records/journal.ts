import { getChainCompanionNode } from '#config/chain/payloads.ts';
import { isChainNode } from '#config/order.ts';
import { getFormerName } from '#config/sets/former-names.ts';
import { ExecutionAborted } from '#core/aws/executions.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import { LedgerholdError } from '#core/errors.ts';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import { LOOP_CHECKPOINT } from '#core/restore/notes/loop.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { CURRENT_NAME } from '#core/restore/notes/run.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeSuccesses } from '#io/async/memoize.ts';
import { createLeaseHolderId } from '#local/holder.ts';
import { StateUnreadable } from '#local/state/state-folder.ts';
import { getRestoreKey } from '#vault/layout/layout.ts';
import { readIfIntact } from '#vault/logs/documents.ts';
import { isSignedByTrustedKey, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { openSigner } from '../../shared/config.ts';
import { type Context, getCurrentName } from '../../shared/context.ts';
import { createStateStore, findConfigStateFolders } from '../../shared/state.ts';
import { formatActorWithHostname } from '../shared/fence-statement.ts';
import { RecoveryConflict, RecoveryRunning } from '../shared/run-errors.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';

export type RunEntry = Pick<RestoreEntry, 'node' | 'plan' | 'at' | 'by'> & { readonly run: RunRecord };

export const isOpenRun = ({ run }: RunEntry): boolean => run.state === 'running' || run.state === 'stopped';

/** Has the record while the vault takes none: the signing key or the permission to write may be lost too. */
const openLocalStore = (ctx: Context, node: string) => createStateStore<RunEntry>(ctx, `recovery-${node}.json`);

const isRunEntry = (entry: RestoreEntry): entry is RestoreEntry & RunEntry => entry.run !== undefined;

/** The records that count, oldest first. */
async function readRunEntries(vault: Vault, node: string): Promise<(RestoreEntry & RunEntry)[]> {
  const entries: (RestoreEntry & RunEntry)[] = [];
  for (const entry of await readRestoreLog(vault, node))
    if (isRunEntry(entry) && entry.run.turn > (entries.at(-1)?.run.turn ?? 0)) entries.push(entry);
  return entries;
}

/** The newest record in a node's log. A run of several nodes is in the log of the first. */
export async function readLastRun(ctx: Context, node: string): Promise<RunEntry | undefined> {
  const stored = (await readRunEntries(await ctx.openVault(), node)).at(-1);
  const local = await openLocalStore(ctx, node)
    .read()
    .catch((cause: unknown) => {
      throw new StateUnreadable(findConfigStateFolders(ctx).current, cause);
    });
  return local !== undefined && local.run.turn > (stored?.run.turn ?? 0) ? local : stored;
}

export async function listLastRuns(ctx: Context): Promise<RunEntry[]> {
  const names = ctx.config.nodes.flatMap((node) => [
    node.name,
    ...(isChainNode(node) ? [getChainCompanionNode(node)?.name ?? []].flat() : []),
  ]);
  const runs = await mapConcurrent(names, (name) => readLastRun(ctx, getCurrentName(ctx, name)));
  return runs.flatMap((entry) => (entry === undefined ? [] : toNamesOfConfig(ctx, entry)));
}

/** A record has the current names, but the config of a renamed node's recovery has the former ones. */
function toNamesOfConfig({ currentNames }: Context, entry: RunEntry): RunEntry {
  const nodes = entry.run.nodes.map((name) => NodeName.parse(getFormerName(currentNames, name)));
  return { ...entry, run: { ...entry.run, nodes } };
}

/** The plan's files, as the run has stored them. They are only as trusted as the digest that they match. */
export const findStoredFiles = async (ctx: Context, { node, plan }: RunEntry): Promise<RunRecord['files']> =>
  (await readRunEntries(await ctx.openVault(), node)).findLast((entry) => entry.plan === plan && entry.run.files)?.run
    .files;

/** A forged record could skip the steps that prevent a fork. */
export async function assertRunTrusted(ctx: Context, entry: RunEntry | (RestoreEntry & RunEntry)): Promise<void> {
  if (!('signer' in entry)) return;
  const vault = await ctx.openVault();
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const stored = await readIfIntact(vault, getRestoreKey(entry.node, entry.n), RestoreEntry);
  if (stored?.value.act === 'run' && (await isSignedByTrustedKey(vault, trust, stored))) return;
  throw new RecoveryConflict(
    `${entry.by} has begun to recover ${entry.node}, with a signing key that this config does not trust`,
    `ask them whether it is ${entry.signer}, and add that to \`signing.earlier\``,
  );
}

/** Gives the record's nodes their current names, and notes the former ones for the runner that continues it. */
function noteCurrentNames(ctx: Context, record: RunRecord): void {
  record.nodes = [...new Set(record.nodes.map((name) => getCurrentName(ctx, name)))];
  for (const [former, current] of ctx.currentNames ?? []) openNotes(record).set(CURRENT_NAME, former, current);
}

export interface Journal {
  readonly record: RunRecord;
  /** Rejects with `RecoveryRunning` if another runner has taken the run. */
  assertOwn(): Promise<void>;
  save(change?: Partial<RunRecord>): Promise<void>;
}

const describeProgress = ({ state, holder, steps, notes }: RunRecord): string =>
  Buffer.from(toCanonicalBytes({ state, holder, steps, notes })).toString();

/** Records a run for this process or execution. `record.turn` is that of the last record that the caller has seen, or 0. */
export function openJournal(ctx: Context, { node, plan, run }: Pick<RunEntry, 'node' | 'plan' | 'run'>): Journal {
  const { invocation } = ctx;
  const { files: _, ...fields } = run;
  const record: RunRecord = {
    ...fields,
    steps: [...run.steps],
    notes: { ...run.notes },
    holder: invocation?.execution ?? createLeaseHolderId(),
  };
  const local = openLocalStore(ctx, node);
  const getSigner = memoizeSuccesses(openSigner);
  let hasWarned = false;
  const readOwnLastRun = async (): Promise<RunEntry | undefined> => {
    const read = () => readLastRun(ctx, node);
    // A process continues without the vault. The workflow does not, because no person would see its warnings.
    const last = invocation === undefined ? await readUnlessVaultLost(ctx.openVault, read) : await read();
    if (last !== undefined && last.run.turn > run.turn && last.run.holder !== record.holder)
      throw new RecoveryRunning(node, last.by, last.at);
    // Stopping an execution does not stop its Lambda.
    if (invocation !== undefined && !(await isExecutionRunning(invocation.execution)))
      throw new ExecutionAborted(`${invocation.execution} has ended`, 'Start another execution to continue.');
    return last;
  };
  const assertOwn = async (): Promise<void> => void (await readOwnLastRun());
  const save = async ({ files, ...change }: Partial<RunRecord> = {}) => {
    const last = await readOwnLastRun();
    Object.assign(record, change);
    noteCurrentNames(ctx, record);
    if (invocation !== undefined) {
      openNotes(record).set(LOOP_CHECKPOINT, invocation.checkpoint);
      // A new record counts as progress, and would keep the alarms of a stalled recovery waiting.
      if (last?.plan === plan && describeProgress(last.run) === describeProgress(record)) return;
    }
    record.turn += 1;
    const entry = {
      node,
      plan,
      at: toInstant(ctx.clock.now()),
      by: formatActorWithHostname(ctx),
      run: { ...record, ...(files && { files }) },
    };
    try {
      const about = { network: NetworkName.parse(ctx.config.network), act: 'run', user: ctx.actor } as const;
      await appendRestoreEntry(await ctx.openVault(), await getSigner(ctx), { ...entry, ...about });
    } catch (error) {
      if (!(error instanceof LedgerholdError) || invocation !== undefined) throw error;
      if (!hasWarned)
        ctx.report({ type: 'warning', message: `only this machine has a record of the recovery: ${error.message}` });
      hasWarned = true;
      await local.write(entry);
    }
    await assertOwn();
  };
  return { record, assertOwn, save };
}

/** False also if Step Functions does not know the execution: it has only just started, or ended over 90 days ago. */
export async function isExecutionRunning(arn: string): Promise<boolean> {
  const [, , , region = '', account = '', , machine = ''] = arn.split(':');
  const { createDeploymentExecutionsClient } = await import('#aws/deployment/executions.ts');
  const execution = await createDeploymentExecutionsClient({ account, region }, machine).describe(arn);
  return execution?.status === 'running';
}
