import { access, constants } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { VaultLocation } from '#config/schema.ts';
import { AUDITS_PREFIX } from '#core/audit/audit.ts';
import { advise, setting } from '#core/checks/remedy.ts';
import {
  type CheckFinding,
  checkUnlessUnread,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { getSetBytes } from '#core/sets/chunks.ts';
import { ForeignVault } from '#core/storage/foreign-vault.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { ignoreOrTranslateDiskErrors } from '#local/disk/disk-errors.ts';
import { describeHeadroom, readBackupSpace } from '#local/disk/free-space.ts';
import { getBucketSettings } from '#stores/kinds.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { readFormatBytes, readVaultFormat } from '#vault/logs/format.ts';
import { isReadOnly, openStore } from '../../shared/vaults.ts';
import { toEndlessVersionsFinding } from '../aws/bucket.ts';
import type { Check, CheckContext } from '../check.ts';
import { checkDefaultLocks } from './locks.ts';
import { checkStoreClock } from './store-clock.ts';
import { checkTransfers } from './store-transfers.ts';

export const networkCheck: Check = {
  id: 'vault-network',
  title: 'vault',
  run: async ({ vault, config }) => {
    const { network = config.network } = (await readVaultFormat(vault)) ?? {};
    if (network === config.network) return [];
    const { message, remedy, kind } = new ForeignVault(
      `the vault ${vault.url} belongs to network ${network}, not ${config.network}`,
      'Name another vault, or correct `network`.',
    );
    return [{ ...toFailFinding('VAULT_OF_OTHER_NETWORK', message, remedy), kind }];
  },
};

/** Checks that the vault is reachable, and refuses to overwrite objects. */
export const vaultCheck: Check = {
  id: 'vault',
  title: 'vault',
  run: async (ctx) => {
    const { vault, config } = ctx;
    const store = await openStore(config.vault, ctx);
    const clock = await checkStoreClock(ctx, store);
    if (config.vault.readOnly === true)
      return [toOkFinding(`${vault.url} is only read`), ...clock, ...(await checkTransfers(ctx, store, false))];
    const isProbed = await store.probe(true);
    const versions = (await store.hasEndlessVersions?.()) === true ? [toEndlessVersionsFinding(vault.url)] : [];
    const format = await readVaultFormat(vault);
    // `networkCheck` reports it.
    if (format !== undefined && format.network !== config.network) return [];

    // A deployment uploads with its own roles.
    const transfers = await checkTransfers(ctx, store, mayUpload(ctx, config.vault) && config.aws === undefined);
    const risks = [...clock, ...transfers, ...versions, ...checkOutlivesNamespace(ctx)];
    if (format === undefined)
      return [toEmptyVaultFinding(vault.url, isProbed), ...risks, ...(await checkDefaultLocks(store))];

    // Tests write-once by writing the same bytes again: a conditional store refuses, and any other loses nothing.
    const bytes = (await readFormatBytes(vault)) ?? new Uint8Array();
    // The store learns from this write whether it may set the default locks.
    const written = store.inspectDefaultLocks === undefined || isReadOnly(config.vault) ? vault : store.vault;
    return (await written.putOnce(FORMAT_KEY, bytes))
      ? [
          toFailFinding(
            'VAULT_OVERWRITES',
            `${vault.url} overwrites existing objects`,
            'Use a store with conditional writes.',
          ),
        ]
      : [
          toOkFinding(`${vault.url} is a writable Ledgerhold vault, and refuses to overwrite files`),
          ...risks,
          ...(await checkDefaultLocks(store)),
          ...(await checkAuditRecords(ctx)),
        ];
  },
};

const mayUpload = ({ isRehearsal }: CheckContext, location: VaultLocation): boolean =>
  isRehearsal !== true && !isReadOnly(location);

/** No audit has this role or number, so readers ignore it. */
const AUDIT_PROBE_KEY = `${AUDITS_PREFIX}probe/00000000.audit.json`;

/** A policy or a folder's owner may allow every write but the audit's. A deployed stack has its own role for that. */
async function checkAuditRecords({ vault, config, path }: CheckContext): Promise<CheckFinding[]> {
  if (config.aws !== undefined) return [];

  const { folder } = config.vault;
  try {
    if (folder === undefined) await vault.putOnce(AUDIT_PROBE_KEY, Buffer.from('{}'));
    else await assertAuditFoldersWritable(join(path(folder), AUDITS_PREFIX));
    return [];
  } catch (error) {
    if (!(error instanceof VaultUnavailable)) throw error;

    const remedy = `Let Ledgerhold write to the whole vault, including ${AUDITS_PREFIX}.`;
    return [
      {
        ...toFailFinding('AUDIT_UNWRITABLE', `the daily audit cannot store its results: ${error.message}`, remedy),
        kind: error.kind,
      },
    ];
  }
}

async function assertAuditFoldersWritable(audits: string): Promise<void> {
  for (const folder of [dirname(audits), audits, join(audits, 'first'), join(audits, 'second')])
    await ignoreOrTranslateDiskErrors(folder, ['ENOENT'], access(folder, constants.W_OK | constants.X_OK));
}

/** Kubernetes sets this variable in every pod. */
function checkOutlivesNamespace({ config: { vault, secondVault }, childEnv }: CheckContext): CheckFinding[] {
  const isInPod = childEnv['KUBERNETES_SERVICE_HOST'] !== undefined;
  if (!isInPod || (secondVault ?? vault).folder === undefined || vault.folder === undefined) return [];
  const text = 'the vault is a folder of this pod, so deleting its namespace may delete every backup';
  return [toWarnFinding('VAULT_IN_POD', text, 'Put `vault` or `secondVault` into a bucket outside the cluster.')];
}

/** Tests the second vault with the writes of a copy, if this machine makes the copies. */
export const secondStoreCheck: Check = {
  id: 'second-store',
  title: 'second vault',
  run: async (ctx) => {
    const { secondVault } = ctx.config;
    if (secondVault === undefined || isSecondVaultCopiedOnAws(ctx.config)) return [];
    if (getBucketSettings(secondVault)?.asOf !== undefined) return [];
    const store = await openStore(secondVault, ctx);
    const isProbed = await store.probe(true);
    const writable = isProbed ? [toOkFinding(`${store.vault.url} can be written to, and refuses to overwrite`)] : [];
    const clock = await checkStoreClock(ctx, store);
    const transfers = await checkTransfers(ctx, store, mayUpload(ctx, secondVault));
    return [...writable, ...clock, ...transfers, ...(await checkDefaultLocks(store))];
  },
};

const toEmptyVaultFinding = (url: string, isWritable: boolean): CheckFinding =>
  isWritable
    ? toOkFinding(`${url} is empty, and can be written to`)
    : toWarnFinding(
        'VAULT_UNWRITTEN',
        `${url} is empty. The first run shows if it can be written to`,
        'Run `ledgerhold backup`.',
      );

/** Checks that the vault's disk has room for the next three backups of every node. */
export const diskCheck: Check = {
  id: 'disk',
  title: 'free disk',
  run: async (ctx) => {
    const { folder } = ctx.config.vault;
    if (folder === undefined || isReadOnly(ctx.config.vault)) return [];
    // Other checks raise the alarms for a vault that is damaged or away.
    return checkUnlessUnread('the space for the next backups', () => checkDiskSpace(ctx, ctx.path(folder)));
  },
};

async function checkDiskSpace(ctx: CheckContext, folder: string): Promise<CheckFinding[]> {
  const last = await sumNewestBackupSizes(ctx);
  const { free, headroom } = await readBackupSpace(folder, 3 * last);
  const room = `${formatBytes(free)} free for the vault`;
  if (last === 0) return [toOkFinding(`${room}; the size of a backup is known after the first one`)];

  const need = `${room}; the newest backups need ${formatBytes(last)}`;
  if (free >= 3 * last + headroom) return [toOkFinding(need)];

  const text = `${need}${describeHeadroom(headroom)}`;
  const remedy = advise`Free space, move the vault, or keep fewer backups (${setting('retention')}).`;
  const finding =
    free < last + headroom
      ? toFailFinding('DISK_FULL', text, remedy)
      : toWarnFinding('DISK_LOW', `${text}. Three more backups do not fit`, remedy);
  return [{ ...finding, alarm: 'DISK_TOO_FULL' }];
}

/** What the newest set or chain file of each node has added to the vault. */
async function sumNewestBackupSizes({ reads, setNodes, chains }: CheckContext): Promise<number> {
  const ofSets = await mapNodes(setNodes, async ({ name }) => {
    const { last } = await reads.readNodeStatus(name);
    return last === undefined ? 0 : getSetBytes(last.value, 'bytesAdded');
  });
  const ofChains = await mapNodes(chains, async ({ name }) => (await reads.readChainState(name)).last?.value.file.size);

  return [...ofSets, ...ofChains].reduce((sum: number, bytes = 0) => sum + bytes, 0);
}
