import { createDrillKmsDecryption } from '#aws/drills/decryption.ts';
import { openS3Vault } from '#aws/open.ts';
import { readSecretValue } from '#aws/secrets/read-secret.ts';
import type { Config } from '#config/schema.ts';
import { isDrillDue } from '#core/drills/due.ts';
import type { DrillOrder } from '#core/drills/task.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { createAgeDecryption } from '#io/crypto/age.ts';
import { readCopyDrillsNewestFirst } from '#vault/copies/copy-drills.ts';
import { findHeadSeq, HISTORY } from '#vault/logs/manifest-log.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readNewestDrill, type StoredDrill } from '#vault/sets/drills.ts';
import { findOldestBackupIfDue } from '#vault/sets/older-tests.ts';
import { type BaseContext, type Context, createContext } from '../../shared/context.ts';
import { formatVaultLocation, openVault } from '../../shared/vaults.ts';
import { testRestore } from './keyless-test.ts';
import { runDrill } from './run-drill.ts';

export interface DrillTaskResult {
  /** If false, the execution must fail, because nothing else would raise an alarm. */
  readonly ok: boolean;
  readonly outcome: string;
}

/** Tests a node's newest backup if a person has asked, or if a test is due. */
export async function runDrillTask(base: BaseContext, order: DrillOrder, isAsked: boolean): Promise<DrillTaskResult> {
  const { node, account, everyDays } = order;
  const ctx = { ...(await openTaskContext(base, order)), stateTask: order.stateTask };
  const vault = await ctx.openVault();
  const seq = await (order.isChain ? findHeadSeq(vault, HISTORY, node) : findNewestSetSeq(vault, node));
  if (seq === 0) return { ok: !isAsked, outcome: 'no backup' };
  const readLast = async (): Promise<StoredDrill | undefined> =>
    'signing' in account
      ? readNewestDrill(vault, node, await resolveTrustedKeys(vault, await ctx.readTrustedKeys()))
      : ((await readCopyDrillsNewestFirst(vault, node).next()).value ?? undefined);
  const last = await readLast();
  // A test that has only opened the files has no recovery time, and does not count.
  const isDue = last?.record?.rtoMilliseconds === 0 || isDrillDue(last?.record, everyDays, ctx.clock.now());
  if (!isAsked && !isDue) return { ok: true, outcome: 'not due' };
  if ('signing' in account) {
    const result = await testRestore(ctx, { node, seq, key: { decrypt: createDrillKmsDecryption() } });
    // The watchdog reports a recorded failure.
    return { ...result, ok: (await readLast())?.key !== last?.key };
  }
  const { identitySecret, drillNetwork } = account;
  const decrypt = identitySecret && createAgeDecryption(await readSecretValue(identitySecret));
  // A set shows by itself which release has made it.
  const request = { node, drillNetwork, isFresh: order.isChain, ...(decrypt && { decrypt }) };
  const { result, ...stored } = await runDrill(ctx, request);
  return { ...result, ...stored, ok: result.outcome === 'passed' && stored.record !== null };
}

/** Tests a node's oldest kept backup if that is due. The watchdog reports a recorded failure. */
export async function runOldestTestTask(base: BaseContext, order: DrillOrder): Promise<DrillTaskResult> {
  const { node, oldestEveryDays: everyDays } = order;
  if (everyDays === undefined) return { ok: true, outcome: 'not due' };

  const ctx = await openTaskContext(base, order);
  const vault = await ctx.openVault();
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const canTest = (manifest: Manifest) => listData(manifest, 'aws').length === 0;
  const oldest = await findOldestBackupIfDue(vault, node, { trust, everyDays, now: ctx.clock.now(), canTest });
  if (oldest === undefined) return { ok: true, outcome: 'not due' };

  const request = { node, set: formatSetId(node, oldest.seq), decrypt: createDrillKmsDecryption() };
  const { result, ...stored } = await runDrill(ctx, request);
  return { ...result, ...stored, ok: stored.record !== null };
}

/** The config has no nodes: like a restore on a new machine, the test takes all about a node from the vault. */
async function openTaskContext(base: BaseContext, { network, vault: s3, account }: DrillOrder): Promise<Context> {
  const load = (keys: Pick<Config, 'signing' | 'aws' | 'secondVault'>) => ({
    configFile: 'DRILL_ORDER',
    configText: '',
    config: { network, vault: { s3 }, encryption: 'none' as const, timeZone: 'UTC', nodes: [], ...keys },
    path: base.resolvePath,
    secrets: {
      env: {},
      secretsManager: readSecretValue,
      readFile: () => Promise.reject(new Error('a task has no files')),
    },
  });
  if ('signing' in account) {
    const locking = openS3Vault({ ...s3, lock: account.lock });
    return { ...createContext(base, load({ signing: account.signing })), openVault: async () => locking };
  }
  // The first account may be gone, so its public keys are those that it has copied here.
  const loaded = load({ signing: { kms: 'unread' }, aws: account.copiesOf, secondVault: { s3 } });
  const publicKey = await listKeyFingerprints(await openVault({ s3 }, loaded));
  return createContext(base, loaded, { vault: formatVaultLocation({ s3 }, String), publicKey });
}
