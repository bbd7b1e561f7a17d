import { dirname, join } from 'node:path';
import { parse, stringify } from 'yaml';
import * as z from 'zod';
import { dropFailure } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { assertConfigAbsent, writeNewConfig, writeProjectFiles } from '#features/setup/create-config.ts';
import { formatConfig } from '#features/setup/create-working-config.ts';
import type { DiscoveryContext } from '#features/setup/discover/discovery.ts';
import { NewConfigJson } from '#features/setup/json.ts';
import { getConfigName } from '#features/setup/paths.ts';
import { type RecoverRequest, recoverConfig } from '#features/setup/recover-config.ts';
import { writeRecoveryPage } from '#features/setup/write-page.ts';
import { POD_KEY_FILE } from '#features/shared/advice/recovery-page.ts';
import { openSigner } from '#features/shared/config.ts';
import type { Json } from '#features/shared/json.ts';
import { FileExists } from '#features/shared/system/new-file.ts';
import { resolveUserPath } from '#features/shared/system/paths.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { openVault, parseVaultLocation } from '#features/shared/vaults.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';
import type { Installation } from '#protocols/canton/installation.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { discoverNamespace, type NamespaceRequest, OWN_SECRET } from './namespace.ts';

export const ChartProjectJson = NewConfigJson.pick({ file: true, keys: true, page: true }).extend({
  namespace: z.string(),
  /** The file with the chart's values. */
  values: z.string(),
  /** The addresses of the databases that were found. */
  databases: z.array(z.string()),
  /** What the Secret `ledgerhold` needs besides the signing key: the node has these in no Secret. */
  missingSecrets: z.array(z.string()),
  /** What it may have for the vault, unless the service account has access. */
  vaultSecrets: z.array(z.string()),
  /** The config is the one that the vault has, so the chart is to recover the node. */
  isRecovery: z.boolean(),
});
export type ChartProject = Json<typeof ChartProjectJson>;

export interface ChartRequest extends NamespaceRequest, Omit<RecoverRequest, 'vault' | 'rehearsal'> {
  readonly image?: string | undefined;
  readonly vault?: string | undefined;
  readonly network?: string | undefined;
}

/** The variables in which each cloud's SDK looks for a login. */
const VAULT_VARIABLES = { s3: ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'], azure: ['AZURE_STORAGE_KEY'] };

/**
 * Writes the config, keys, recovery page and chart's values for the validator in a namespace. With `publicKey`, the config
 * is the vault's. Changes nothing in the cluster, and writes nothing until all is known.
 */
export async function createChartProject(ctx: DiscoveryContext, request: ChartRequest): Promise<ChartProject> {
  const { namespace, configFile, publicKey } = request;
  const file = ctx.resolvePath(configFile);
  const valuesFile = join(dirname(file), `${getConfigName(file)}-values.yaml`);
  for (const each of [file, valuesFile]) await assertConfigAbsent(each);
  if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(namespace))
    throw new UsageError('--namespace is not a valid name', '`kubectl get namespaces` lists them.');
  const { node, env, installation } = await discoverNamespace(ctx, request);
  const image = parseImage(
    request.image ?? (await ctx.ask?.('Ledgerhold’s image, such as registry.example.com/ledgerhold: ')),
  );
  const vault =
    request.vault ?? (await ctx.ask?.('A vault outside the cluster, such as s3://BUCKET?region=REGION: ')) ?? '';
  const location = parseVaultLocation(vault, dirname(file));
  if (location.folder !== undefined)
    throw new UsageError(
      'the vault must be a bucket: a folder is lost with the cluster',
      'Add --vault s3://BUCKET, gs://… or azure://….',
    );
  const writeNew = async () => {
    const network = NetworkName.safeParse(request.network ?? namespace).data;
    if (network === undefined)
      throw new UsageError(
        'the network needs a valid name',
        'Add --network, with up to 40 lower-case letters, digits and hyphens.',
      );
    // Only the pod needs access to the bucket, and `doctor` checks it there.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- only files are written here
    if (await (await openVault(location, { path: String })).stat(FORMAT_KEY).catch(dropFailure(VaultUnavailable)))
      throw new FileExists(
        `the vault ${vault} has backups already`,
        'To recover from them, add --public-key FILE. Or name an empty vault.',
      );
    const template = formatConfig(network, location, { protocol: node.protocol, nodes: [node] }, '/var/lib/ledgerhold');
    return writeProjectFiles(ctx, { configFile, protocol: node.protocol }, template);
  };
  const { keys } = await (publicKey === undefined ? writeNew() : recoverConfig(ctx, { ...request, vault }));
  const vaultSecrets = Object.entries(VAULT_VARIABLES).flatMap(([kind, names]) => (kind in location ? names : []));
  const logins = vaultSecrets.map((name) => ({
    name,
    valueFrom: { secretKeyRef: { name: OWN_SECRET, key: name, optional: true } },
  }));
  const values = { image, secrets: [OWN_SECRET], env: [...env, ...logins], rbac: { scale: true } };
  await writeNewConfig(valuesFile, stringify(values, { aliasDuplicateObjects: false }));
  return {
    file,
    keys,
    page: await moveKeyIntoPod(file, configFile, installation),
    namespace,
    values: valuesFile,
    databases: Object.values(node.components).map(({ postgres }) => postgres.url),
    missingSecrets: env.flatMap(({ name, valueFrom }) => (valueFrom?.secretKeyRef?.name === OWN_SECRET ? name : [])),
    vaultSecrets,
    isRecovery: publicKey !== undefined,
  };
}

function parseImage(text = ''): { repository: string; tag?: string } {
  const [, repository, tag] = /^([a-z0-9][\w.-]*(?::\d+(?=\/))?[\w./-]*)(?::(\w[\w.-]*))?$/.exec(text) ?? [];
  if (repository !== undefined) return { repository, ...(tag !== undefined && { tag }) };
  throw new UsageError(
    'the image is missing or not valid',
    'Push it to your registry (docs/containers.md), and add --image REPOSITORY[:TAG].',
  );
}

/** Names the signing key where the chart mounts it. Resolves to the page, which then explains a recovery in the cluster. */
async function moveKeyIntoPod(file: string, configFile: string, installation: Installation): Promise<string> {
  const path = (each: string) => resolveUserPath(dirname(file), each);
  const before = await readTextFile(file);
  const fingerprint = await (await openSigner({ config: parse(before), path })).fingerprint();
  const text = before.replace('./signing-key.pem', POD_KEY_FILE);
  await writeFileAtomically(file, text);
  const config = parse(text);
  return writeRecoveryPage({
    configFile,
    path,
    config,
    fingerprint,
    installations: { [config.nodes[0].name]: installation },
  });
}
