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
import { type Check, type CheckContext, type Finding, fail, findingsOf, ok, warn } from './check.ts';

/** The signing key exists, only its owner can read it, and it belongs to the vault. */
export const signingCheck: Check = {
  id: 'signing',
  title: 'signing key',
  run: async ({ loaded, vault, publicKeys }) => {
    const fingerprint = await (await openSigner(loaded)).fingerprint();
    const trouble = await findKeyProblem(loaded, vault);
    if (trouble !== undefined) return [(trouble.blocks ? fail : warn)(trouble.text, trouble.remedy)];
    const signs = ok(`fingerprint ${fingerprint}`);
    const { keyFile } = loaded.config.signing;
    // The public key of KMS can be read from any machine.
    if (keyFile === undefined) return [signs];
    return [signs, keptElsewhere(fingerprint, publicKeys), ...(await withinGit(loaded.path(keyFile)))];
  },
};

/** `git add .` would publish the key. */
async function withinGit(file: string): Promise<readonly Finding[]> {
  const asked = promisify(execFile)('git', ['-C', dirname(file), 'check-ignore', '--quiet', '--', file]);
  // 0: ignored; 128: no repository. Without git nobody commits.
  const status = await asked.then(
    () => 0,
    ({ code }: { readonly code?: unknown }) => code,
  );
  if (status !== 1) return [];
  return [warn(`${file} is in a git repository that does not ignore it`, 'Add it to `.gitignore`.')];
}

/** If this machine is lost, the public key is needed from another place: without it no set can be proven. */
function keptElsewhere(fingerprint: string, copies: readonly string[] | undefined): Finding {
  if (copies === undefined) {
    const remedy = 'Copy it to another place. `ledgerhold doctor --public-key COPY` compares the copy.';
    return warn('it is not checked that the public key is also kept elsewhere', remedy);
  }
  if (copies.some((copy) => toFingerprint(copy) === fingerprint)) {
    return ok('the public key that you keep belongs to the signing key');
  }
  return fail('the public key that you keep is the wrong one', `Keep the one with the fingerprint ${fingerprint}.`);
}

/** Artifacts are encrypted, and the identity can open them. */
export const encryptionCheck: Check = {
  id: 'encryption',
  title: 'encryption',
  run: async (context) => {
    const { config } = context.loaded;
    if (config.nodes.every(isChainNode) && getPayloadNodes(config).length === 0) {
      return [ok('nothing in the vault is secret: every member may have the files of a chain')];
    }
    const written = [...config.nodes, ...getPayloadNodes(config)];
    if (config.encryption === 'none' && !written.some((node) => writesUnencrypted(config, node))) {
      return [ok('artifacts are encrypted by the key of the deployed stack')];
    }
    const { encoding } = await openEncryption(context.loaded);
    if (encoding === undefined) {
      return [warn('encryption: none: the vault has private keys in plain text', 'Give encryption.recipients.')];
    }
    return [
      ok(`artifacts are encrypted (${encoding})`),
      ...(await opened(context)),
      ...(await identitiesHere(context)),
    ];
  },
};

/** An identity beside the backup can be lost or stolen together with it. */
async function identitiesHere({ loaded: { config, path }, shell }: CheckContext): Promise<readonly Finding[]> {
  const { folder } = config.vault;
  const folders = [shell.cwd, path('.'), ...(folder === undefined ? [] : [path(folder), dirname(path(folder))])];
  const files = await findIdentityFiles(new Set(folders));
  const remedy = 'Move it to another place, best offline. Backups do not need it; restores do.';
  return files.map((file) => warn(`${file}, an age identity, is beside the backup that it may open`, remedy));
}

/** Tries the identity before a restore needs it. */
async function opened(context: CheckContext): Promise<readonly Finding[]> {
  const { decrypt, vault } = context;
  if (decrypt === undefined) {
    return [warn('it is not checked that the identity opens them', 'Run doctor with --identity FILE.')];
  }
  const manifests = await newestManifests(context);
  if (manifests.length === 0) return [unopened('nothing is stored yet')];
  const findings: Finding[] = [];
  for (const manifest of manifests) {
    findings.push(
      ...(await findingsOf(async () => {
        const artifact = await smallestEncrypted(context, manifest);
        const { node, seq } = manifest.value;
        if (artifact === undefined) return [unopened(`${formatSetId(node, seq)} has no encrypted artifact`)];
        // Only the end of the file shows that it is complete.
        for await (const _ of openArtifact(vault, artifact, decrypt));
        return [ok(`the identity opens ${artifact.key}`)];
      })),
    );
  }
  return findings;
}

const unopened = (why: string): Finding =>
  warn(`it is not checked that the identity opens the backup: ${why}`, 'Run a backup, then doctor again.');

async function smallestEncrypted({ vault }: CheckContext, { value }: StoredManifest) {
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

async function newestManifests({ vault, nodes }: CheckContext): Promise<StoredManifest[]> {
  const manifests: StoredManifest[] = [];
  for (const { node } of nodes) {
    for await (const manifest of readManifestsNewestFirst(vault, node.name)) {
      manifests.push(manifest);
      break;
    }
  }
  return manifests;
}
