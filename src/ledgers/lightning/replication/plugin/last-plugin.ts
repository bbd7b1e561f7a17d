import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { tryOrUndefined } from '#core/errors.ts';

const SUBDAEMON =
  /^lightning_(channeld|closingd|connectd|dualopend|gossipd|gossip_compactd|hsmd|onchaind|openingd|websocketd)$/;

interface Process {
  readonly isSibling: boolean;
  readonly program: string;
  /** What the process's stdout links to in `/proc`, such as `pipe:[4711]`. */
  readonly stdout: string;
}

/**
 * Creates a check of whether this process's parent is lightningd and has no other plugin left. A stopping lightningd
 * serves its peers until its last plugin has exited, so only the last one can exit without missing a write. The check
 * returns false whenever `/proc` is inconclusive.
 */
export function createLastPluginCheck(): () => boolean {
  /** Stdout pipes of other processes. lightningd counts a plugin until its pipe closes, which a child can delay. */
  const pipes = new Set<string>();
  return () => {
    try {
      const others = listOtherProcesses();
      for (const { stdout } of others) if (stdout.startsWith('pipe:')) pipes.add(stdout);
      const programs = others.filter(({ isSibling }) => isSibling).map(({ program }) => program);
      // Our siblings must be only lightningd's subdaemons, including connectd: else the parent may be a wrapper script.
      if (!programs.includes('lightning_connectd') || !programs.every((name) => SUBDAEMON.test(name))) return false;
      const fds = readdirSync(`/proc/${process.ppid}/fd`).filter((fd) => Number(fd) > 2);
      return !fds.some((fd) => pipes.has(readOrEmpty(() => readlinkSync(`/proc/${process.ppid}/fd/${fd}`))));
    } catch {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the guards then stay armed
      return false;
    }
  };
}

/** Whether this process's parent is a lightningd that has finished its start. False whenever `/proc` is inconclusive. */
export function isParentUp(): boolean {
  const others = tryOrUndefined(listOtherProcesses) ?? [];
  return others.some(({ isSibling, program }) => isSibling && program === 'lightning_connectd');
}

/** Omits zombies: a stopping lightningd does not reap its children. */
function listOtherProcesses(): Process[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  return pids.flatMap((pid) => {
    const stat = readOrEmpty(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
    const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (state === 'Z') return [];
    const isSibling = Number(parent) === process.ppid;
    const [path = ''] = isSibling ? readOrEmpty(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8')).split('\0') : [];
    return { isSibling, program: basename(path), stdout: readOrEmpty(() => readlinkSync(`/proc/${pid}/fd/1`)) };
  });
}

/** Empty on any error: processes end meanwhile, those of other users are hidden, and only Linux has `/proc`. */
const readOrEmpty = (read: () => string): string => tryOrUndefined(read) ?? '';
