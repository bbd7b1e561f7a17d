import { basename, dirname } from 'node:path';
import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { writesUnencrypted } from '#config/from-aws.ts';
import { isChainNode } from '#config/order.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  checkUnlessUnread,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { getRecipients, hasAllRecipients } from '#core/sets/recipients.ts';
import { formatCount } from '#core/text/format-count.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { wouldGitAdd } from '#io/system/git.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { readReceipts, type StoredManifest } from '#vault/logs/manifests.ts';
import { toFingerprint } from '#vault/logs/trust.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import { openEncryption, openSigner } from '../../shared/config.ts';
import { withRecording } from '../../shared/evidence/recording.ts';
import { takeNodeInventory, VAULT_ONLY } from '../../shared/inventory/inventory.ts';
import { findSigningKeyMismatch } from '../../shared/signing-keys.ts';
import type { Check, CheckContext } from '../check.ts';
import { checkIdentityHasCopy } from './identity-copy.ts';

/** Checks the private keys on this machine. */
export const signingCheck: Check = {
  id: 'signing',
  title: 'signing key',
  otherAlarms: ['KEY_UNCONFIRMED'],
  run: async (ctx) => [
    await checkSigningKey(ctx),
    ...(await checkUnlessUnread('whether the decryption key has a copy', () => checkIdentityHasCopy(ctx))),
  ],
};

/** Checks that the signing key exists, that only its owner can read it, and that it belongs to the vault. */
async function checkSigningKey(ctx: CheckContext): Promise<CheckFinding> {
  if (ctx.config.rehearsal === true) return toOkFinding('a rehearsal signs nothing');
  const fingerprint = await (await openSigner(ctx)).fingerprint();
  const problem = await findSigningKeyMismatch(ctx, ctx.vault);
  if (problem !== undefined)
    return (problem.blocks ? toFailFinding : toWarnFinding)('SIGNING_KEY_UNSAFE', problem.text, problem.remedy);
  return toOkFinding(`fingerprint ${fingerprint}`);
}

/** Checks that the public key is also kept elsewhere, and that the private key cannot be committed by mistake. */
export const publicKeyCopyCheck: Check = {
  id: 'public-key',
  title: 'public key',
  run: async (ctx) => {
    const { keyFile } = ctx.config.signing;
    // Any machine can fetch the public key of a KMS key. `signingCheck` reports a key file that cannot be used.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the check of the signing key shows the same failure
    const signer = keyFile === undefined ? undefined : await openSigner(ctx).catch(() => undefined);
    if (keyFile === undefined || signer === undefined) return [];
    if ((await findSigningKeyMismatch(ctx, ctx.vault)) !== undefined) return [];
    const copy = checkPublicKeyCopy(await signer.fingerprint(), ctx.publicKeys);
    return [copy, ...(await checkKeyFileIsGitIgnored(ctx.path(keyFile)))];
  },
};

/** Warns if the key file is in a git repository that does not ignore it, because `git add .` would publish it. */
async function checkKeyFileIsGitIgnored(file: string): Promise<readonly CheckFinding[]> {
  if (!(await wouldGitAdd(dirname(file), basename(file)))) return [];
  return [
    toWarnFinding('KEY_IN_GIT', `${file} is in a git repository that does not ignore it`, 'Add it to `.gitignore`.'),
  ];
}

/** Checks the user's copy of the public key. If this machine is lost, no set can be verified without such a copy. */
function checkPublicKeyCopy(signingKeyFingerprint: string, publicKeyPems: readonly string[] | undefined): CheckFinding {
  if (publicKeyPems === undefined) {
    return toOkFinding('to compare the copy that you keep elsewhere, add --public-key FILE');
  }
  if (publicKeyPems.some((copy) => toFingerprint(copy) === signingKeyFingerprint)) {
    return toOkFinding('the public key that you keep belongs to the signing key');
  }
  return toFailFinding(
    'PUBLIC_KEY_WRONG',
    'the public key that you keep is the wrong one',
    `Keep the one with the fingerprint ${signingKeyFingerprint}.`,
  );
}

/** Checks that backups are encrypted, and that the given identity can decrypt them. */
export const encryptionCheck: Check = {
  id: 'encryption',
  title: 'encryption',
  run: async (ctx) => {
    const { config } = ctx;
    if (config.nodes.every(isChainNode) && listChainCompanionNodes(config).length === 0) {
      return [toOkFinding('nothing in the vault is secret: every member may have the files of a chain')];
    }
    const written = [...config.nodes, ...listChainCompanionNodes(config)];
    if (config.encryption === 'none' && !written.some((node) => writesUnencrypted(config, node))) {
      return [toOkFinding('backups are encrypted by the key of the deployed stack')];
    }
    const { encoding } = await openEncryption(ctx);
    if (encoding === undefined) {
      return [
        toWarnFinding(
          'ENCRYPTION_OFF',
          'encryption: none: the vault has private keys in plain text',
          'Give encryption.recipients.',
        ),
      ];
    }
    return [
      toOkFinding(`backups are encrypted (${encoding})`),
      ...(await withRecording(ctx, 'doctor --identity FILE', testDecryptionOfNewestSets)),
    ];
  },
};

/** Few, because each download has its own buffers. */
const FILE_CONCURRENCY = 4;

/** Decrypts the smallest artifact of each node's newest set, to test the identity before a restore needs it. */
async function testDecryptionOfNewestSets(ctx: CheckContext): Promise<readonly CheckFinding[]> {
  const { decrypt } = ctx;
  const vault = await ctx.openVault();
  if (decrypt === undefined) {
    // `keyCheck` warns if no key has been tried for too long.
    return [toOkFinding('to test the decryption key that you keep, add --identity FILE')];
  }
  const manifests = await readNewestManifests(ctx);
  if (manifests.length === 0) return [toDecryptionNotTestedWarning('nothing is stored yet')];
  const testManifest = async (manifest: StoredManifest) => {
    const artifact = await findSmallestEncryptedArtifact(ctx, manifest);
    const { node, seq } = manifest.value;
    if (artifact === undefined)
      return [toDecryptionNotTestedWarning(`${formatSetId(node, seq)} has no encrypted file`)];
    // Decrypts the whole stream and discards the bytes: truncation is detected only at the end of the file.
    for await (const _ of openDecodedArtifactStream(vault, artifact, decrypt, { reuseBuffer: true }));
    return [toOkFinding(`the identity opens ${artifact.key}`), ...(await findBackupsOfOtherKeys(ctx, manifest))];
  };
  return (
    await mapConcurrent(manifests, (each) => catchErrorAsFinding(() => testManifest(each)), FILE_CONCURRENCY)
  ).flat();
}

/**
 * Tries the identity on one kept backup of each earlier set of recipients. A failure is not recorded, because a new key
 * is not expected to open them.
 */
async function findBackupsOfOtherKeys(ctx: CheckContext, newest: StoredManifest): Promise<CheckFinding[]> {
  const { vault, decrypt } = ctx;
  const own = getRecipients(newest.value);
  const { rows } = await takeNodeInventory(ctx, newest.value.node, { ...VAULT_ONLY, vault });
  const kept = rows.filter(({ shouldExist, isWhole }) => shouldExist && isWhole !== false);
  const findings: CheckFinding[] = [];
  for (const [recipients, backups] of Map.groupBy(kept, ({ manifest }) => getRecipients(manifest))) {
    const { stored } = backups.at(-1) ?? {};
    if (stored === undefined || recipients === own || (own !== undefined && hasAllRecipients(recipients, own)))
      continue;
    const artifact = await findSmallestEncryptedArtifact(ctx, stored.manifest);
    const which = `${formatCount(backups.length, 'older backup')}, up to ${stored.id}`;
    try {
      // The header shows whether the key fits.
      if (artifact !== undefined) for await (const _ of openDecodedArtifactStream(vault, artifact, decrypt)) break;
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      const text =
        error.name === 'WrongIdentity'
          ? `the identity does not open ${which}: the old key is still needed`
          : `it is not checked that the identity opens ${which}: ${error.message}`;
      findings.push(
        toWarnFinding(
          'OLD_KEY_NEEDED',
          text,
          `Keep the key of ${recipients ?? 'that time'} until those backups have expired.`,
        ),
      );
    }
  }
  return findings;
}

const toDecryptionNotTestedWarning = (why: string): CheckFinding =>
  toWarnFinding(
    'IDENTITY_UNTESTED',
    `it is not checked that the identity opens the backup: ${why}`,
    'Run a backup, then doctor again.',
  );

async function findSmallestEncryptedArtifact({ vault }: CheckContext, { value }: StoredManifest) {
  const artifacts = [];
  for (const { start, end } of value.components) {
    const receipts = await readReceipts(vault, { start: start.key, end: end.key });
    artifacts.push(...(receipts.end?.value.artifacts ?? []));
  }
  const encrypted = artifacts.filter(({ encodings }) =>
    encodings.some((one) => one === 'age' || one === 'kms-envelope-v1'),
  );
  return encrypted.sort((a, b) => a.size - b.size)[0];
}

async function readNewestManifests({ vault, setNodes, chains }: CheckContext): Promise<StoredManifest[]> {
  const nodes = [...setNodes, ...listChainCompanionNodes({ nodes: chains })];
  const newest = await mapNodes(nodes, ({ name }) => readManifestsNewestFirst(vault, name).next());
  return newest.flatMap(({ value }) => value ?? []);
}
