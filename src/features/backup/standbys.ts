import { findSharedMoment } from '#config/sections/standbys.ts';
import { ComponentName } from '#core/names.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { resolveStandbyConnection } from '../shared/logins/standby-login.ts';
import { type PreparedNode, resolvePostgresSource } from '../shared/nodes.ts';
import { createSharedMomentError, type DumpStandby } from './capture/standby-dumps.ts';

/** A component's `dumpFrom`. Its secrets are read only when a dump or `doctor` asks, so no restore depends on them. */
export function findDumpStandby(ctx: LoadedConfig, prepared: PreparedNode, component: string): DumpStandby | undefined {
  const { postgres, dumpFrom } = prepared.node.components[ComponentName.parse(component)] ?? {};
  const primary = prepared.databases.get(component);
  if (dumpFrom === undefined || primary === undefined) return undefined;

  const { required = false, ...settings } = dumpFrom;
  const passwords = { own: settings.password, ofPrimary: postgres?.password };
  const sharedMoment = findSharedMoment(prepared.node, component);

  return {
    isRequired: required,
    obstacle: sharedMoment === undefined ? undefined : createSharedMomentError(sharedMoment),
    resolve: () =>
      resolveStandbyConnection(primary, passwords, (password) => resolvePostgresSource(ctx, { ...settings, password })),
  };
}
