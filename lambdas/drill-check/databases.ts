import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Vault } from '#core/vault.ts';
import { findDatabaseName } from '#io/postgres/database-name.ts';
import type { Trust } from '#vault/logs/trust.ts';
import { readStoredConfigs } from '#vault/records/configs.ts';

const Positions = z.object({ url: z.unknown(), databaseName: z.string().optional() });
const Components = z.record(z.string(), z.object({ positions: Positions.optional() }));
/** A stack stores its config as JSON. */
const DeployedConfig = z.object({ nodes: z.array(z.object({ name: z.string(), components: Components.default({}) })) });

/**
 * The database that a recovery reads for each component, by the config that the stack has stored last. With `asOf`, by
 * the config of that time, because an older backup lacks the database of a later migration. A name that only a secret
 * has is absent, because a test reads none of the node's secrets.
 */
export async function readDatabaseNames(
  vault: Vault,
  trust: Trust,
  node: string,
  asOf?: string,
): Promise<Record<string, string | undefined>> {
  const { verified } = await readStoredConfigs(vault, trust);
  const newestFirst = verified.flatMap(({ text, storedAt }) => {
    const found = DeployedConfig.safeParse(tryParseJson(text)).data?.nodes.find(({ name }) => name === node);
    return found === undefined ? [] : { storedAt, components: found.components };
  });

  // A stack may store its first config after its first backup.
  const wasStored = ({ storedAt }: { readonly storedAt: string }) => asOf === undefined || storedAt <= asOf;
  const { components = {} } = newestFirst.find(wasStored) ?? newestFirst.at(-1) ?? {};
  return Object.fromEntries(
    Object.entries(components).map(([component, { positions = {} }]) => [component, findDatabaseName(positions)]),
  );
}
