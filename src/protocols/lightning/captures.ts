import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { toInstant } from '#core/names.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { getFileErrorCodeOrFallback } from '#io/system/file-errors.ts';
import type { Fetched, FetchPorts, LocalFetchPorts } from '../contracts/fetched.ts';
import { captureSettings } from './capture-settings.ts';
import { HsmSecretOfOtherNode, HsmSecretUnusable, RecoveryUnreadable } from './errors.ts';
import { buildRecoveryReadingFromFileSize, RECOVERY_CONTENT } from './recovery.ts';
import { createLightningRpc, type LightningRpc, MethodMissing } from './rpc.ts';
import type { LightningNode } from './schema.ts';
import { deriveNodeId, deriveNodeIdReadingFromSecret, detectSecretFormat, SECRET_CONTENT } from './secret.ts';

/** The response of `getinfo`. */
export const NodeInfo = z.object({ id: z.string().regex(/^0[23][0-9a-f]{64}$/), version: z.string() });

export const listLightningComponents = (node: LightningNode): readonly Fetched[] => [
  createLightningFetchedComponent(node, 'hsm-secret', 'reads hsm_secret', captureHsmSecret),
  createLightningFetchedComponent(node, 'emergency-recover', 'getemergencyrecoverdata', captureEmergencyRecoverFile),
  createLightningFetchedComponent(node, 'settings', 'reads the config files', captureSettings),
];

type Capture = (node: LightningNode, rpc: LightningRpc, ports: LocalFetchPorts) => Promise<Omit<Captured, 'endedAt'>>;

function createLightningFetchedComponent(
  node: LightningNode,
  name: string,
  callDescription: string,
  capture: Capture,
): Fetched {
  const { folder } = node;
  const source = { kind: 'lightning', at: folder };
  return {
    component: name,
    source,
    call: `${callDescription} in ${folder}`,
    onAws: { elsewhere: source },
    capture: async (ports) => ({
      ...(await capture(node, createLightningRpc(node, ports.signal), ports)),
      endedAt: toInstant(ports.now()),
    }),
  };
}

/** Rejects a secret that is not the running node's, because that mistake would otherwise show only at restore time. */
async function captureHsmSecret({ folder }: LightningNode, rpc: LightningRpc, ports: FetchPorts) {
  const startedAt = toInstant(ports.now());
  const path = join(folder, 'hsm_secret');
  const { id, version } = await rpc('getinfo', {}, NodeInfo);
  const bytes = await readOrThrow(path, HsmSecretUnusable);
  try {
    const form = detectSecretFormat(bytes);
    if (form === undefined)
      throw new HsmSecretUnusable(path, `its ${bytes.length} bytes are in no format that lightningd reads`);
    const owner = deriveNodeId(bytes);
    if (owner !== undefined && owner !== id) throw new HsmSecretOfOtherNode(path, owner, id);
    const artifact = await ports.store(bytes, { name: '.bin', content: SECRET_CONTENT });
    return {
      startedAt,
      artifacts: [artifact],
      reading: deriveNodeIdReadingFromSecret(bytes),
      versions: { lightningd: version },
      notes: { node: id, form },
    };
  } finally {
    bytes.fill(0);
  }
}

const Recovery = z.object({
  filedata: z.string().regex(/^(?:[0-9a-f]{2})+$/),
  /** Present since Core Lightning 26.06. */
  backed_up_channel_ids: z.array(z.string()).optional(),
});

/** lightningd's static channel backups, one per channel in its database. It writes `emergency.recover` from them. */
const StaticBackup = z.object({ scb: z.array(z.unknown()) });

async function captureEmergencyRecoverFile({ folder }: LightningNode, rpc: LightningRpc, ports: FetchPorts) {
  const startedAt = toInstant(ports.now());
  const path = join(folder, 'emergency.recover');
  const { version } = await rpc('getinfo', {}, NodeInfo);
  const { bytes, channels } = await rpc('getemergencyrecoverdata', {}, Recovery).then(
    ({ filedata, backed_up_channel_ids: ids }) => ({ bytes: Buffer.from(filedata, 'hex'), channels: ids?.length }),
    // Core Lightning before 24.11 has no such method, so read the file instead.
    async (error: unknown) => {
      if (!(error instanceof MethodMissing)) throw error;
      return { bytes: await readOrThrow(path, RecoveryUnreadable), channels: undefined };
    },
  );
  const reading = buildRecoveryReadingFromFileSize(bytes);
  if (reading.status === 'unknown') throw new RecoveryUnreadable(path, reading.reason);
  const artifact = await ports.store(bytes, { name: '.bin', content: RECOVERY_CONTENT });
  const notes = { channels: String(channels ?? (await rpc('staticbackup', {}, StaticBackup)).scb.length) };
  return { startedAt, artifacts: [artifact], reading, versions: { lightningd: version }, notes };
}

export const readOrThrow = (path: string, Unreadable: new (path: string, why: string) => Error): Promise<Buffer> =>
  readFile(path).catch((error: unknown) => {
    throw new Unreadable(path, getFileErrorCodeOrFallback(error));
  });
