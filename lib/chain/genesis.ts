import { readFileSync } from 'node:fs';
import { Annotations } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { toPublicGenesis } from '#core/chain/public-genesis.ts';
import { getErrorMessage } from '#core/errors.ts';
import { describeJsonError, isObject, tryParseJson } from '#core/parsing/json.ts';
import { decodeText } from '#core/text/decode-text.ts';

/** Reads a genesis file without its private keys, which must not get into a Lambda's code. */
export function readGenesisFile(file: string): { readonly genesis: string } | { readonly problem: string } {
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (error) {
    return { problem: getErrorMessage(error) };
  }
  if (tryParseJson(text) === undefined) return { problem: `${file} is not JSON: ${describeJsonError(text)}` };
  const genesis = toPublicGenesis(text);
  return isObject(JSON.parse(genesis)?.config) ? { genesis } : { problem: `${file} has no \`config\`` };
}

/**
 * Reads the genesis for the Lambdas that verify the validators' seals and store it. Without a usable file the blocks are
 * still backed up, as in a local run.
 */
export function readGenesisFileOrWarn(scope: Construct, file: string | undefined): string | undefined {
  const read = file === undefined ? { problem: 'the chain has no genesis file' } : readGenesisFile(file);
  if ('genesis' in read) return read.genesis;
  Annotations.of(scope).addWarningV2(
    'ledgerhold:genesis',
    `the genesis is not backed up, and the validators’ seals are not checked: ${read.problem}. Name the file that the nodes run with in the prop \`genesis\`, or as \`restore.genesis\` in a config file.`,
  );
  return undefined;
}
