import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { SecretMissing } from '#config/secrets.ts';
import { catchLedgerholdError, type LedgerholdError } from '#core/errors.ts';
import { cannotTell, DONE } from '#core/restore/steps.ts';
import type { RunCondition, RunState } from '#features/restore/contracts/recovery.ts';
import { assertCreatable } from '#features/restore/shared/node-access.ts';
import { hasPart, type WalletRecovery } from '#features/restore/steps/wallet.ts';
import { TAR_BLOCK_BYTES } from '#io/compression/tar-header.ts';
import { unpackTar } from '#io/compression/unpack.ts';
import { RpcRefused } from '#io/http/json-rpc-errors.ts';
import type { NodePorts } from '#protocols/contracts/fetched.ts';
import {
  copyNodeConfigWithEndpoint,
  formatReplacedName,
  formatStandbyName,
} from '#protocols/multichain/fence/other-nodes.ts';
import type { OtherNodeConfig } from '#protocols/multichain/fence/schema.ts';
import { createWalletRpc } from '#protocols/multichain/rpc.ts';
import type { MultiChainNode } from '#protocols/multichain/schema.ts';
import { isEncrypted } from '#protocols/multichain/wallet-lock.ts';
import { isNodeAbsent } from '#protocols/shared/answers.ts';
import { requireOldNodeGone } from './conditions.ts';
import { resolveRpcSettings } from './folder.ts';
import { findDataFolder, type NewNode, openNode } from './node.ts';

/** Adds the checks of what the steps need, so that a recovery that would fail does not stop the node. */
export const withFirstChecks =
  (build: WalletRecovery): WalletRecovery =>
  (source, set, recovered) => {
    const own = build(source, set, recovered);
    const folder = findDataFolder(source, recovered);
    const node = openNode(set, folder);

    return {
      ...own,
      preconditions: [requireLogins(node), ...(folder === undefined ? [] : [requireGoneBeforeStop(node)])],
      verify: async (run) => {
        await own.verify(run);
        if (folder !== undefined) await assertFolderFillable(run, node, folder);
      },
    };
  };

async function assertFolderFillable(run: RunState, node: NewNode, folder: string): Promise<void> {
  const { files = {} } = await node.readKeys(run);
  const missing = Object.keys(files)
    .map((name) => resolve(folder, name))
    .filter((path) => !existsSync(path));
  assertCreatable([join(folder, 'multichain.conf'), ...missing]);
  if (!hasPart(node.set, 'state') || existsSync(join(folder, 'wallet.dat'))) return;

  // The stored folder is unpacked beside its place. An empty archive shows that `tar` runs.
  assertCreatable([folder]);
  await unpackTar(Readable.from([Buffer.alloc(20 * TAR_BLOCK_BYTES)]), tmpdir(), run.ctx.childEnv, run.ctx.signal);
}

const RPC_TIMEOUT_MS = 5_000;

/** Whatever runs at the node's own address may be the old node, which the stop will end. */
function requireGoneBeforeStop(node: NewNode): RunCondition {
  const gone = requireOldNodeGone(node);
  const read: RunCondition['read'] = async (run) => {
    const { node: config, ports } = node.connect(run);
    const failure = await tryLogin(config, ports);
    return failure instanceof SecretMissing || isNodeAbsent(failure) ? gone.read(run) : DONE;
  };
  return { ...gone, read };
}

const tryLogin = (config: MultiChainNode, ports: NodePorts): Promise<LedgerholdError | undefined> =>
  catchLedgerholdError(createWalletRpc(config, ports, RPC_TIMEOUT_MS).then((rpc) => rpc.callOnce('getblockcount', [])));

/** A node that is away or fails is no obstacle: the fence then asks a person. A wrong login would end the run. */
const requireLogins = (node: NewNode): RunCondition => ({
  id: 'logins',
  title: 'the passwords of the config work',
  remedy: 'Correct the config, and run this again.',
  read: async (run) => {
    const { node: config, ports } = node.connect(run);
    const { standby, replaces, peers = [], walletPassphrase } = config;
    const tryOther = (name: string, other: OtherNodeConfig) =>
      tryLogin(copyNodeConfigWithEndpoint(config, name, other), ports);

    await resolveRpcSettings({ node: config, ports });
    const isLocked = hasPart(node.set, 'state') && isEncrypted((await node.readKeys(run)).wallet);
    if (isLocked && walletPassphrase !== undefined) await ports.secret(walletPassphrase);

    const isOther = (other: OtherNodeConfig | undefined): other is OtherNodeConfig =>
      other !== undefined && other.rpc !== config.rpc;
    const [ofReplaced, ...failures] = await Promise.all([
      isOther(replaces) ? tryOther(formatReplacedName(replaces), replaces) : undefined,
      isOther(standby) ? tryOther(formatStandbyName(config), standby) : undefined,
      ...peers.map((peer) => tryOther(`the peer at ${peer.rpc}`, peer)),
    ]);

    const wrong = failures.find((failure) => failure?.kind === 'usage');
    if (wrong !== undefined) throw wrong;
    return ofReplaced instanceof RpcRefused ? cannotTell(`${ofReplaced.message}, so the old node may run`) : DONE;
  },
});
