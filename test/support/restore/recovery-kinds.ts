import { loadCantonWorld } from './canton-fakes.ts';
import type { CantonWorld } from './canton-world.ts';

const World = await loadCantonWorld();
const { NetworkWorld } = await import('./network-world.ts');
const { RdsWorld } = await import('./rds-world.ts');
const { VolumeWorld } = await import('./volume-world.ts');

/** A world for each kind of backup. Import this before anything imports the restore feature. */
export const WORLDS = {
  dump: () => World.create(),
  'dump that lacks a DAR': () => World.create({ lacksDar: true }),
  'dump without a deployment': () => World.create({ isByHand: true }),
  'dump under systemd': () => World.create({ isSplit: true }),
  pgBackRest: () => World.create({ isPhysical: true }),
  network: () => NetworkWorld.create(),
  RDS: () => RdsWorld.create(),
  'RDS with a new name': () => RdsWorld.create({ hasNewNames: true }),
  volume: () => VolumeWorld.create(),
} satisfies Record<string, () => Promise<CantonWorld>>;
