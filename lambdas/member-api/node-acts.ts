import type { ChainSettings } from '../../src/core/chain/settings.ts';
import { ApiRefused, DOWNLOAD_SECONDS, type RouteId } from '../../src/core/members/api.ts';
import { listedObject } from '../../src/vault/chain/listed-object.ts';
import { chainProgress } from '../../src/vault/chain/progress.ts';
import { readSettings, setChain } from '../../src/vault/chain/settings.ts';
import { nodesIn } from '../../src/vault/manifests.ts';
import type { Act, ApiPorts, Call } from './call.ts';
import { historyPage } from './pages.ts';

type NodeRoute = Extract<RouteId, 'getBackup' | 'putBackup' | 'patchBackup' | 'getNodeHistory' | 'getDownload'>;

/** The routes for a chain's backup settings and its history. */
export const nodeActs: { readonly [Id in NodeRoute]: Act<Id> } = {
  getBackup: ({ id }, ports) => view(id, ports),
  putBackup: (call, ports) => set(call, call.body, ports),
  patchBackup: (call, ports) => set(call, call.body, ports),
  getNodeHistory: async ({ id, query: { after } }, ports) => historyPage(ports.vault, await chainOf(id, ports), after),
  getDownload: async ({ id, query: { seq, key } }, ports) => {
    const listed = await listedObject(ports.vault, await chainOf(id, ports), seq, key);
    if (listed === undefined) {
      const remedy = `GET /nodes/${id}/history lists what there is, each key with the \`seq\` of its manifest.`;
      throw new ApiRefused('NoSuchFile', `manifest ${seq} of ${id} lists no ${key}`, remedy);
    }
    const expiresAt = new Date(ports.clock.now().getTime() + DOWNLOAD_SECONDS * 1000).toISOString();
    return { ...listed, url: await ports.downloads.urlOf(key, DOWNLOAD_SECONDS), expiresAt };
  },
};

/** A chain in the config or with a history in the vault. Rejects with `ApiRefused`. */
async function chainOf(node: string, { vault, chains }: ApiPorts): Promise<string> {
  if (Object.hasOwn(chains, node) || (await nodesIn(vault, 'chain')).includes(node)) return node;
  throw new ApiRefused('NoSuchNode', 'there is no chain with this name', 'Name a chain of the network.');
}

async function set({ id, by }: Call, change: Parameters<typeof setChain>[3], ports: ApiPorts) {
  await setChain({ ...ports, by }, id, initialOf(id, ports), change);
  return view(id, ports);
}

async function view(node: string, ports: ApiPorts) {
  const { vault, clock } = ports;
  const initial = initialOf(node, ports);
  const stored = (await readSettings(vault, node))?.value;
  const { enabled, timesADay } = stored ?? initial;
  const set = { version: stored?.n ?? 0, at: stored?.at ?? null, by: stored?.by ?? null };
  return { node, enabled, timesADay, ...set, inProgress: (await chainProgress(vault, node, clock.now())) ?? null };
}

/** The settings in the config. Throws `ApiRefused` if the chain is not there. */
function initialOf(node: string, { chains }: ApiPorts): ChainSettings {
  const initial = Object.hasOwn(chains, node) ? chains[node] : undefined;
  if (initial !== undefined) return initial;
  throw new ApiRefused('NoSuchNode', 'the config has no chain with this name', 'Name a chain of the network.');
}
