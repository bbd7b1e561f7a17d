import * as z from 'zod';
import { tryParseJson } from '../../src/core/parsing/json.ts';
import type { Vault } from '../../src/core/vault.ts';
import { findDatabaseName } from '../../src/io/postgres/database-name.ts';
import type { Trust } from '../../src/vault/logs/trust.ts';
import { readStoredConfigs } from '../../src/vault/records/configs.ts';

const Positions = z.object({ url: z.unknown(), databaseName: z.string().optional() });
const Components = z.record(z.string(), z.object({ positions: Positions.optional() }));
/** A stack stores its config as JSON. */
const DeployedConfig = z.object({ nodes: z.array(z.object({ name: z.string(), components: Components.default({}) })) });

/**
 * The database that a recovery reads for each component, by the config that the stack has stored last. A name that only
 * a secret has is absent, because a test reads none of the node's secrets.
 */
export async function readDatabaseNames(
  vault: Vault,
  trust: Trust,
  node: string,
): Promise<Record<string, string | undefined>> {
  const { verified } = await readStoredConfigs(vault, trust);
  const { components = {} } =
    verified
      .flatMap(({ text }) => DeployedConfig.safeParse(tryParseJson(text)).data?.nodes ?? [])
      .find(({ name }) => name === node) ?? {};
  return Object.fromEntries(
    Object.entries(components).map(([component, { positions = {} }]) => [component, findDatabaseName(positions)]),
  );
}
