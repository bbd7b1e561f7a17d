import { spawnSync } from 'node:child_process';

/** A program is missing, or a setting is wrong. Only the message is printed, and it says what to do. */
export class CannotRun extends Error {}

export const hasRclone = (): boolean => spawnSync('rclone', ['version']).status === 0;
