import { resolve } from 'node:path';
import { parseConfig } from '#config/parse.ts';
import { Slot } from '#core/names.ts';
import type { Encryption } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { createLocalCaptures, type LocalCapture } from '#features/backup/capture/captures.ts';
import { loadBackupHooks } from '#features/backup/ledger.ts';
import { createComponentCaptureFactory } from '#features/backup/node-captures.ts';
import { type BackupState, createBackupRuntime } from '#features/backup/runtime/backup.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { buildBackupRunInput, type PreparedNode, prepareSetNode } from '#features/shared/nodes.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { createLeaseHolderId, isHolderProcessCertainlyDead } from '#local/holder.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import { loadBuiltWorkflow } from '../workflows.ts';
import type { Keys } from './toy-sets.ts';

export interface BackupFixture {
  /** Default: the real one. */
  readonly clock?: { now(): Date };
  /** The text of a ledgerhold.yaml; what it says of vault, keys and encryption is not used. */
  readonly yaml: string;
  /** The variables for `{ env: NAME }` in the config. */
  readonly env: Readonly<Record<string, string>>;
  readonly vault: Vault;
  readonly keys: Keys;
  readonly encryption: Encryption;
  /** Replaces the registered protocol of the same name, to simulate a faulty backup. */
  readonly protocol?: Protocol;
  /** Called before each component is backed up. */
  readonly before?: (component: string) => Promise<void>;
}

const clock = { now: () => new Date() };

export async function loadFirstNode({
  yaml,
  env,
}: Pick<BackupFixture, 'yaml' | 'env'>): Promise<{ loaded: LoadedConfig; prepared: PreparedNode }> {
  const secrets = { env, readFile: async () => '', secretsManager: async () => '' };
  const config = parseConfig('test.yaml', yaml);
  const loaded: LoadedConfig = {
    configFile: 'test.yaml',
    configText: yaml,
    config,
    path: (path) => resolve(path),
    secrets,
  };
  const [node] = config.nodes;
  if (node === undefined) throw new Error('the config has no node');
  return { loaded, prepared: await prepareSetNode(loaded, node) };
}

/** How each component is captured, as the CLI makes it. */
export async function createFixtureCaptures(fixture: BackupFixture) {
  const { loaded, prepared: real } = await loadFirstNode(fixture);
  const prepared = { ...real, protocol: fixture.protocol ?? real.protocol };
  const captureOf = createComponentCaptureFactory(loaded, prepared, {
    vault: fixture.vault,
    encryption: fixture.encryption,
    clock: fixture.clock ?? clock,
    env: process.env,
    ledger: await loadBackupHooks(LEDGERS, prepared.node.protocol),
  });
  const captures = (component: string): LocalCapture => {
    const capture = captureOf(component);
    const take: LocalCapture['take'] = async (order, watch) => {
      await fixture.before?.(component);
      return capture.take(order, watch);
    };
    return { ...capture, take };
  };
  return { loaded, prepared, captures };
}

/** One run of the real workflow in this process. */
export async function runBackupInProcess(fixture: BackupFixture, slot: string): Promise<BackupState> {
  const { loaded, prepared, captures } = await createFixtureCaptures(fixture);
  const ports = {
    vault: fixture.vault,
    signer: fixture.keys.signer,
    clock: fixture.clock ?? clock,
    isHolderGone: isHolderProcessCertainlyDead,
    lookupProtocol: (name: string) => fixture.protocol ?? getProtocol(name),
    captures: createLocalCaptures(captures, () => {}),
  };
  const run = buildBackupRunInput(loaded, prepared, Slot.parse(slot), 'manual');
  return createBackupRuntime(loadBuiltWorkflow('backup'), ports).backup(run, { executionId: createLeaseHolderId() });
}
