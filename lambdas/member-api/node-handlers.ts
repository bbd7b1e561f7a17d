import type { ChainSettings } from '#core/chain/settings.ts';
import { ApiRefused, DOWNLOAD_SECONDS, type RouteId } from '#core/members/api.ts';
import { findObjectListedInManifest } from '#vault/chain/listed-object.ts';
import { readActiveRunProgress } from '#vault/chain/progress.ts';
import { readNewestStoredSettings, updateChainSettings } from '#vault/chain/settings.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import type { ApiPorts, Call, RouteHandler } from './call.ts';
import { readHistoryPage } from './pages.ts';

type NodeRoute = Extract<RouteId, 'getBackup' | 'putBackup' | 'patchBackup' | 'getNodeHistory' | 'getDownload'>;

/** The routes for a chain's backup settings and its history. */
export const nodeHandlers: { readonly [Id in NodeRoute]: RouteHandler<Id> } = {
  getBackup: ({ id }, ports) => readBackupState(id, ports),
  putBackup: (call, ports) => updateBackupSettings(call, call.body, ports),
  patchBackup: (call, ports) => updateBackupSettings(call, call.body, ports),
  getNodeHistory: async ({ id, query: { after } }, ports) =>
    readHistoryPage(ports.vault, await requireKnownChain(id, ports), after),
  getDownload: async ({ id, query: { seq, key } }, ports) => {
    const listed = await findObjectListedInManifest(ports.vault, await requireKnownChain(id, ports), seq, key);
    if (listed === undefined) {
      const remedy = `GET /nodes/${id}/history lists what there is, each key with the \`seq\` of its manifest.`;
      throw new ApiRefused('NoSuchFile', `manifest ${seq} of ${id} lists no ${key}`, remedy);
    }
    const expiresAt = new Date(ports.clock.now().getTime() + DOWNLOAD_SECONDS * 1000).toISOString();
    return { ...listed, url: await ports.downloads.createDownloadUrl(key, DOWNLOAD_SECONDS), expiresAt };
  },
};

/** Rejects with `ApiRefused` unless the chain is in the config or has a history in the vault. */
async function requireKnownChain(node: string, { vault, chains }: ApiPorts): Promise<string> {
  if (Object.hasOwn(chains, node) || (await listVaultSubfolderNames(vault, 'chain')).includes(node)) return node;
  throw new ApiRefused('NoSuchNode', 'there is no chain with this name', 'Name a chain of the network.');
}

async function updateBackupSettings(
  { id, by }: Call,
  change: Parameters<typeof updateChainSettings>[3],
  ports: ApiPorts,
) {
  await updateChainSettings({ ...ports, by }, id, requireConfiguredChainSettings(id, ports), change);
  return readBackupState(id, ports);
}

async function readBackupState(node: string, ports: ApiPorts) {
  const { vault, clock } = ports;
  const initial = requireConfiguredChainSettings(node, ports);
  const stored = (await readNewestStoredSettings(vault, node))?.value;
  const { enabled, timesADay } = stored ?? initial;
  const lastChange = { version: stored?.n ?? 0, at: stored?.at ?? null, by: stored?.by ?? null };
  return {
    node,
    enabled,
    timesADay,
    ...lastChange,
    inProgress: (await readActiveRunProgress(vault, node, clock.now())) ?? null,
  };
}

/** Throws `ApiRefused` if the chain is not in the config. */
function requireConfiguredChainSettings(node: string, { chains }: ApiPorts): ChainSettings {
  const initial = Object.hasOwn(chains, node) ? chains[node] : undefined;
  if (initial !== undefined) return initial;
  throw new ApiRefused('NoSuchNode', 'the config has no chain with this name', 'Name a chain of the network.');
}
