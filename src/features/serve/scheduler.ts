export type { ServePorts } from './scheduler/ports.ts';
