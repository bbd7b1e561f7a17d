import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Vault } from '#core/vault.ts';
import { findDatabaseName } from '#io/postgres/database-name.ts';
import type { Trust } from '#vault/logs/trust.ts';
import { readStoredConfigs } from '#vault/records/configs.ts';
import type { DrilledSet } from './evaluate.ts';

const Positions = z.object({ url: z.unknown(), databaseName: z.string().optional() });
const Components = z.record(z.string(), z.object({ positions: Positions.optional() }));
const objectives = z.object({ recoveryTime: z.unknown().optional() }).optional();
/** A stack stores its config as JSON. */
const DeployedConfig = z.object({
  objectives,
  nodes: z.array(z.object({ name: z.string(), components: Components.default({}), objectives })),
});

/**
 * The database that a recovery reads for each component, by the config that the stack has stored last. With `asOf`, by
 * the config of that time, because an older backup lacks the database of a later migration. A name that only a secret
 * has is absent, because a test reads none of the node's secrets.
 */
export async function readTestSettings(
  vault: Vault,
  trust: Trust,
  node: string,
  asOf?: string,
): Promise<Pick<DrilledSet, 'databases' | 'hasTimeObjective'>> {
  const { verified } = await readStoredConfigs(vault, trust);
  const newestFirst = verified.flatMap(({ text, storedAt }) => {
    const config = DeployedConfig.safeParse(tryParseJson(text)).data;
    const found = config?.nodes.find(({ name }) => name === node);
    const hasTimeObjective = (found?.objectives?.recoveryTime ?? config?.objectives?.recoveryTime) !== undefined;
    return found === undefined ? [] : { storedAt, components: found.components, hasTimeObjective };
  });

  // A stack may store its first config after its first backup.
  const wasStored = ({ storedAt }: { readonly storedAt: string }) => asOf === undefined || storedAt <= asOf;
  const { components = {}, hasTimeObjective = false } = newestFirst.find(wasStored) ?? newestFirst.at(-1) ?? {};
  const databases = Object.fromEntries(
    Object.entries(components).map(([component, { positions = {} }]) => [component, findDatabaseName(positions)]),
  );
  return { databases, hasTimeObjective };
}
