import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { runBestEffort } from '#core/errors.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import { ComponentName, NodeName, toInstant } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { applyNodeRetention } from '#features/prune/retention.ts';
import { syncSecondVault } from '#features/serve/jobs/sync-second-vault.ts';
import { loadConfig } from '#features/shared/config.ts';
import { createContext, type ProgressEvent } from '#features/shared/context.ts';
import { getProtocol } from '#protocols/registry.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { listPolicyWaits, openRetentionLog } from '#vault/policy/state.ts';
import { createTestContext } from '../context.ts';
import { buildReading, buildToyRun, createToySteps, type Keys } from '../sets/toy-sets.ts';

export const NODE = 'bank';

/** The keys of a config, as YAML. */
export interface SiteConfig {
  /** Default: `vault`. */
  readonly folder?: string | undefined;
  readonly retention?: string | undefined;
  readonly second?: { readonly folder: string; readonly retention?: string | undefined } | undefined;
  readonly timeZone?: string | undefined;
  /** Further keys of the node, such as `pruningWindow: 2 days`. */
  readonly node?: string | undefined;
  /** Further top-level keys. */
  readonly more?: string | undefined;
  /** Default: `bank`. */
  readonly name?: string | undefined;
  /** By name: whether the node is enabled. Replaces `name` and `node`. */
  readonly nodes?: Readonly<Record<string, boolean>> | undefined;
}

export interface BackupOptions {
  /** Of the run's lease. */
  readonly holder?: string | undefined;
  readonly name?: string | undefined;
  /** Each backup adds ten offsets. The node has pruned all but those of this many backups. Default: nothing. */
  readonly depth?: number | undefined;
  readonly notes?: Readonly<Record<string, string>>;
  readonly run?: Parameters<typeof buildToyRun>[1];
  /** When the run and its capture began. Default: at its end. */
  readonly startedAt?: Date;
  /** Default: ten for each backup. */
  readonly ledgerEnd?: number;
}

/** Takes the backup `seq` of a Canton participant, with the real steps over a capture of a few bytes. */
export async function backUpParticipant(
  vault: Vault,
  keys: Keys,
  time: Date,
  seq: number,
  options: BackupOptions = {},
) {
  const { name = NODE, depth = Infinity, notes, startedAt = time, ledgerEnd = 10 * seq } = options;
  const components = [{ component: ComponentName.parse('participant'), role: 'participant' }];
  const run = buildToyRun(toSlot(startedAt), {
    node: NodeName.parse(name),
    protocol: 'canton',
    components,
    ...options.run,
  });
  const readings = { participant: buildReading('participant', 'ledger-end', ledgerEnd) };
  const steps = createToySteps({ vault, keys, protocol: getProtocol('canton'), now: () => time }, run, readings);

  const { finish } = steps.ports.captures;
  const range = { prunedUpTo: seq > depth ? String(10 * (seq - depth)) : 'never', historyEnd: String(10 * seq) };
  Object.assign(steps.ports.captures, {
    finish: async (handle: string) => ({
      ...(await finish(handle)),
      startedAt: toInstant(startedAt),
      notes: { ...range, ...notes },
    }),
  });

  await steps.claim(options.holder);
  await steps.capture();
  await steps.seal();
  return `sets/${name}/runs/${run.slot}/1/participant.bin`;
}

function formatConfig(config: SiteConfig): string {
  const { folder = 'vault', retention, second, timeZone, more } = config;
  const components = 'components: { participant: { postgres: { url: "postgres://u@127.0.0.1:1/p" } } }';
  const formatNode = (name: string, keys = '') =>
    `{ name: ${name}, protocol: canton, every: 4 hours, ${components}, ${keys} }`;
  const nodes = config.nodes
    ? Object.entries(config.nodes).map(([name, enabled]) => formatNode(name, `enabled: ${enabled}`))
    : [formatNode(config.name ?? NODE, config.node)];
  const ofSecond = second?.retention === undefined ? '' : `, retention: { ${second.retention} }`;

  return [
    'network: toy-net\nencryption: none\nsigning: { keyFile: ./signing-key.pem }',
    `vault: { folder: ./${folder} }`,
    `nodes: [${nodes.join(', ')}]`,
    retention && `retention: { ${retention} }`,
    second && `secondVault: { folder: ./${second.folder}${ofSecond} }`,
    timeZone && `timeZone: ${timeZone}`,
    more,
  ].join('\n');
}

/** Longer than a tick of the clock that dates files. */
const FILE_CLOCK_TICK_MS = 12;

/** A folder with a config and its vaults, in which the machine's clock and the dates of files follow `setTime`. */
export function createRetentionSite(root: string, keys: Keys) {
  writeFileSync(join(root, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  const periods = [{ realMs: 0, time: new Date(0) }];
  const now = (): Date => periods.at(-1)?.time ?? new Date(0);
  const convertFileTime = (date: Date): Date =>
    periods.findLast(({ realMs }) => realMs <= date.getTime())?.time ?? now();

  const events: ProgressEvent[] = [];
  const base = { ...createTestContext({ cwd: root, clock: { now }, events }), convertFileTime };
  const dumps: string[] = [];
  let config: SiteConfig = {};

  async function load() {
    writeFileSync(join(root, 'ledgerhold.yaml'), formatConfig(config));
    const ctx = createContext(base, await loadConfig('ledgerhold.yaml', { cwd: root, env: base.childEnv }), {});
    return { ...ctx, vault: await ctx.openVault() };
  }

  async function setTime(time: string | Date): Promise<void> {
    const realMs = Date.now() + 1;
    await setTimeout(FILE_CLOCK_TICK_MS);
    periods.push({ realMs, time: new Date(time) });
  }

  /** Retention in the first vault, the copy, and retention in the second, as `serve` runs them after a backup. */
  async function runPass(): Promise<void> {
    const ctx = await load();
    await applyNodeRetention(ctx, config.name ?? NODE, ctx.signal);
    await runBestEffort(() => syncSecondVault(ctx, ctx.signal, { appliesRetention: true }));
  }

  async function backUp(time: string | Date, options: BackupOptions = {}): Promise<void> {
    await setTime(time);
    const { vault } = await load();
    dumps.push(await backUpParticipant(vault, keys, now(), dumps.length + 1, { name: config.name, ...options }));
  }

  return {
    base,
    events,
    dumps,
    now,
    load,
    setTime,
    runPass,
    backUp,
    resolve: (path: string): string => join(root, path),
    getConfig: (): SiteConfig => config,
    /** Changes these keys of the config, and leaves the others. */
    configure: (changes: SiteConfig): void => void (config = { ...config, ...changes }),
    /** A backup and a pass at each time. */
    async live(times: readonly string[], options?: BackupOptions): Promise<void> {
      for (const time of times) {
        await backUp(time, options);
        await runPass();
      }
    },
    /** A pass without a backup. */
    async passAt(time: string): Promise<void> {
      await setTime(time);
      await runPass();
    },
    /** The numbers of the backups whose dump is in a folder. */
    listStored: (folder = 'vault'): number[] =>
      dumps.flatMap((key, index) => (existsSync(join(root, folder, key)) ? index + 1 : [])),
    /** The changes that raise POLICY_SHORTENED. */
    async listWaits(role: VaultRole = 'first') {
      const { vault } = await load();
      const log = openRetentionLog(vault, NODE, { trust: await resolveTrustedKeys(vault, [keys.publicKey]) });
      return listPolicyWaits(log, role);
    },
  };
}

export type RetentionSite = ReturnType<typeof createRetentionSite>;
