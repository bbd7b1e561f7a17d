import { formatBytes } from '#core/text/format-bytes.ts';
import { installPostgresUnlessCached, selectPostgresRelease } from '#io/postgres/packages/fetch.ts';
import type { BaseContext } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { PostgresInstallJson } from './json.ts';

/** The first major version that conda-forge builds with ICU. */
export const FIRST_WITH_ICU = 17;

export interface PostgresInstall extends Json<typeof PostgresInstallJson> {
  readonly hasServerWithoutIcu: boolean;
}

/** Downloads PostgreSQL servers and client programs into the user's cache. Validates all major versions first. */
export async function installPostgres(ctx: BaseContext, versions: readonly string[]): Promise<PostgresInstall> {
  const installed = [];
  for (const release of versions.map((version) => selectPostgresRelease(parseMajorVersion(version)))) {
    const { version, packages } = release;
    const size = formatBytes(packages.reduce((sum, each) => sum + each.bytes, 0));
    ctx.report({ type: 'progress', message: `PostgreSQL ${version}: ${size} from conda-forge, unless it is cached` });
    const { folder, kept } = await installPostgresUnlessCached(release, {
      environment: ctx.childEnv,
      signal: ctx.signal,
    });
    installed.push({ part: 'server', version, folder, kept } as const);
  }
  return { installed, hasServerWithoutIcu: versions.some((version) => Number(version) < FIRST_WITH_ICU) };
}

function parseMajorVersion(version: string): number {
  if (/^\d+$/.test(version)) return Number(version);
  throw new UsageError(
    `${version} is not a major version of PostgreSQL`,
    'Write it as in `ledgerhold postgres install 16`.',
  );
}
