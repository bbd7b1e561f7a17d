import { listRegionalValues } from '#config/aws/second-account.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { formatMissingNamesAsYaml, mapSettingsToRegion, type UnmappedName } from '#core/restore/other-region.ts';
import { listSetKmsKeys, replaceEncryptionKeys } from '#core/rotation/node-keys.ts';
import type { Vault } from '#core/vault.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { listCopiedComponents } from '../kinds/kinds.ts';

/** Something that a recovery in the second account needs, and that a test there does without or brings itself. */
export interface RecoveryGap {
  readonly text: string;
  readonly remedy: string;
  /** Whether the plan would be refused. */
  readonly isBlocking?: boolean;
}

/** Compares a node's newest backup with the config of the first account. */
export async function listRecoveryGaps(config: Config, vault: Vault, name: string): Promise<RecoveryGap[]> {
  const node = config.nodes.find((each) => each.name === name);
  const components: Record<string, { inApp?: boolean | undefined }> =
    (node && isSetNode(node) && node.components) || {};
  const newest = await findNewestManifest(vault, name);
  const unnamed: UnmappedName[] = [];
  const withoutPassword: string[] = [];
  const snapshots = newest === undefined ? [] : await listCopiedComponents(vault, newest);
  const { prefix = '', region, account } = config.secondVault?.s3 ?? {};
  for (const { component, settings } of snapshots) {
    if (components[component]?.inApp === true) continue;
    unnamed.push(...mapSettingsToRegion(settings, config.restore?.otherRegion).unnamed);
    withoutPassword.push(component);
  }
  // Snapshots are copied under the second vault's key.
  const facts = replaceEncryptionKeys(
    newest?.facts ?? {},
    snapshots.map(({ component }) => [component, '']),
  );
  const keys = listSetKmsKeys(facts).filter((key) => !key.includes(`:${region}:${account}:`));
  const hasRecipients = config.encryption !== 'none' && config.encryption.recipients !== undefined;
  const keyRemedy = hasRecipients
    ? `Run \`ledgerhold backup --node ${name}\`, because the recipients open only later backups.`
    : 'Set `encryption.recipients`.';
  // An app that creates the databases is taken to create the node's secrets and network too.
  const values = Object.values(components).some(({ inApp }) => inApp)
    ? []
    : listRegionalValues({ nodes: node ? [node] : [] }).map((path) => path.replace('nodes[0].', ''));
  const toGap = (lacks: readonly string[], what: string, remedy: string, isBlocking = false): RecoveryGap[] =>
    lacks.length === 0
      ? []
      : [
          {
            text: `a recovery of ${name} in ${account}, ${region} would lack ${what} ${[...new Set(lacks)].join(', ')}`,
            remedy,
            isBlocking,
          },
        ];
  return [
    ...toGap(
      unnamed.map((each) => each.name),
      'groups in place of',
      `Create them there, and add \`${formatMissingNamesAsYaml(unnamed)}\`. If your app would create the databases there, give those \`inApp: true\` instead.`,
      true,
    ),
    ...toGap(
      withoutPassword,
      'the master password of',
      'Keep it offline, or create a secret there for --use secret=ARN.',
    ),
    ...toGap(keys, 'the KMS key', `${keyRemedy} If it is the node’s own key, keep a replica there.`),
    ...toGap(values, 'replacements for', 'Create these secrets and networks there, unless your app does.'),
    ...toGap(
      prefix.replace(/\/$/, '') === config.network ? [] : [config.network],
      'a vault with the prefix',
      'Change `secondVault.s3.prefix`.',
    ),
  ];
}
