import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { writesUnencrypted } from '../../config/from-aws.ts';
import { isChainNode } from '../../config/order.ts';
import { getPayloadNodes } from '../../config/payloads.ts';
import { formatSetId } from '../../core/names.ts';
import { findIdentityFiles } from '../../local/identity-files.ts';
import { openArtifact } from '../../vault/artifact.ts';
import { readReceipts, type StoredManifest } from '../../vault/manifests.ts';
import { readManifestsNewestFirst } from '../../vault/sets/newest.ts';
import { toFingerprint } from '../../vault/trust.ts';

import { openEncryption, openSigner } from '../shared/config.ts';
import { findKeyProblem } from '../shared/signing-keys.ts';
import { type Check, type CheckContext, collectFindings, type Finding, fail, ok, warn } from './check.ts';

/** Checks that the signing key exists, that only its owner can read it, and that it belongs to the vault. */
export const signingCheck: Check = {
  id: 'signing',
  title: 'signing key',
  run: async (ctx) => {
    const { vault, publicKeys } = ctx;
    const fingerprint = await (await openSigner(ctx)).fingerprint();
    const problem = await findKeyProblem(ctx, vault);
    if (problem !== undefined) return [(problem.blocks ? fail : warn)(problem.text, problem.remedy)];
    const signs = ok(`fingerprint ${fingerprint}`);
    const { keyFile } = ctx.config.signing;
    // The public key of KMS can be read from any machine.
    if (keyFile === undefined) return [signs];
    return [signs, checkPublicKeyCopy(fingerprint, publicKeys), ...(await checkGitIgnore(ctx.path(keyFile)))];
  },
};

/** Warns if the key file is in a git repository that does not ignore it, because `git add .` would publish it. */
async function checkGitIgnore(file: string): Promise<readonly Finding[]> {
  const checkIgnore = promisify(execFile)('git', ['-C', dirname(file), 'check-ignore', '--quiet', '--', file]);
  // Exit status 0: ignored; 1: not ignored; 128: no repository. If git is not installed, there is no risk either.
  const status = await checkIgnore.then(
    () => 0,
    ({ code }: { readonly code?: unknown }) => code,
  );
  if (status !== 1) return [];
  return [warn(`${file} is in a git repository that does not ignore it`, 'Add it to `.gitignore`.')];
}

/** Checks the user's copy of the public key. If this machine is lost, no set can be verified without such a copy. */
function checkPublicKeyCopy(fingerprint: string, copies: readonly string[] | undefined): Finding {
  if (copies === undefined) {
    const remedy = 'Copy it to another place. `ledgerhold doctor --public-key COPY` compares the copy.';
    return warn('it is not checked that the public key is also kept elsewhere', remedy);
  }
  if (copies.some((copy) => toFingerprint(copy) === fingerprint)) {
    return ok('the public key that you keep belongs to the signing key');
  }
  return fail('the public key that you keep is the wrong one', `Keep the one with the fingerprint ${fingerprint}.`);
}

/** Checks that artifacts are encrypted, and that the given identity can decrypt them. */
export const encryptionCheck: Check = {
  id: 'encryption',
  title: 'encryption',
  run: async (ctx) => {
    const { config } = ctx;
    if (config.nodes.every(isChainNode) && getPayloadNodes(config).length === 0) {
      return [ok('nothing in the vault is secret: every member may have the files of a chain')];
    }
    const written = [...config.nodes, ...getPayloadNodes(config)];
    if (config.encryption === 'none' && !written.some((node) => writesUnencrypted(config, node))) {
      return [ok('artifacts are encrypted by the key of the deployed stack')];
    }
    const { encoding } = await openEncryption(ctx);
    if (encoding === undefined) {
      return [warn('encryption: none: the vault has private keys in plain text', 'Give encryption.recipients.')];
    }
    return [
      ok(`artifacts are encrypted (${encoding})`),
      ...(await checkDecryption(ctx)),
      ...(await checkNearbyIdentities(ctx)),
    ];
  },
};

/** Warns of age identity files next to the backup: they can be lost or stolen together with it. */
async function checkNearbyIdentities({ config, path, resolvePath }: CheckContext): Promise<readonly Finding[]> {
  const { folder } = config.vault;
  const folders = [resolvePath('.'), path('.'), ...(folder === undefined ? [] : [path(folder), dirname(path(folder))])];
  const files = await findIdentityFiles(new Set(folders));
  const remedy = 'Move it to another place, best offline. Backups do not need it; restores do.';
  return files.map((file) => warn(`${file}, an age identity, is beside the backup that it may open`, remedy));
}

/** Decrypts the smallest artifact of each node's newest set, to test the identity before a restore needs it. */
async function checkDecryption(ctx: CheckContext): Promise<readonly Finding[]> {
  const { decrypt, vault } = ctx;
  if (decrypt === undefined) {
    return [warn('it is not checked that the identity opens them', 'Run doctor with --identity FILE.')];
  }
  const manifests = await readNewestManifests(ctx);
  if (manifests.length === 0) return [toNotDecryptedFinding('nothing is stored yet')];
  const findings: Finding[] = [];
  for (const manifest of manifests) {
    findings.push(
      ...(await collectFindings(async () => {
        const artifact = await findSmallestEncryptedArtifact(ctx, manifest);
        const { node, seq } = manifest.value;
        if (artifact === undefined)
          return [toNotDecryptedFinding(`${formatSetId(node, seq)} has no encrypted artifact`)];
        // Only the end of the file shows that it is complete.
        for await (const _ of openArtifact(vault, artifact, decrypt));
        return [ok(`the identity opens ${artifact.key}`)];
      })),
    );
  }
  return findings;
}

const toNotDecryptedFinding = (why: string): Finding =>
  warn(`it is not checked that the identity opens the backup: ${why}`, 'Run a backup, then doctor again.');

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

async function readNewestManifests({ vault, nodes }: CheckContext): Promise<StoredManifest[]> {
  const manifests: StoredManifest[] = [];
  for (const { node } of nodes) {
    for await (const manifest of readManifestsNewestFirst(vault, node.name)) {
      manifests.push(manifest);
      break;
    }
  }
  return manifests;
}
