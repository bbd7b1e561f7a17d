import { ConfigMissing } from '#config/missing.ts';
import { MAX_CONFIG_BYTES } from '#core/parsing/input-limits.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import { rewriteFile } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';
import type { BaseContext } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import {
  extractConfigValuesFromOutputs,
  findNetworkName,
  OutputsMissing,
  setDeployedValuesInYaml,
} from './deployed-config.ts';
import type { StackOutputsJson } from './json.ts';

const OUTPUTS_REMEDY = 'Name the file that `npx cdk deploy --outputs-file FILE` has written.';

export interface StackOutputsRequest {
  /** The config to change. It may still be incomplete. */
  readonly configFile: string;
  /** The file that `cdk deploy --outputs-file` has written. */
  readonly outputs: string;
}

export interface ImportedOutputs extends Json<typeof StackOutputsJson> {
  /** False if the config had these values already. */
  readonly isChanged: boolean;
}

/** Writes the vault and keys of a deployed stack into a config. */
export async function writeStackOutputsIntoConfig(
  ctx: BaseContext,
  { configFile, outputs }: StackOutputsRequest,
): Promise<ImportedOutputs> {
  const file = ctx.resolvePath(configFile);
  const text = await readTextFile(file, MAX_CONFIG_BYTES).catch((cause: unknown) => {
    throw new ConfigMissing(`the config file ${file} cannot be read`, 'Name it with --config FILE.', { cause });
  });
  const outputsText = await readTextFile(ctx.resolvePath(outputs)).catch((cause: unknown) => {
    throw new OutputsMissing(`the outputs ${outputs} cannot be read`, OUTPUTS_REMEDY, { cause });
  });
  const json = tryParseJson(outputsText);
  if (json === undefined)
    throw new OutputsMissing(`${outputs} is not JSON: ${describeJsonError(outputsText)}`, OUTPUTS_REMEDY);

  const parts = extractConfigValuesFromOutputs(json, findNetworkName(text));
  const changed = setDeployedValuesInYaml(text, parts);
  if (changed !== text) await rewriteFile(file, changed);
  return { file, ...parts, isChanged: changed !== text };
}
