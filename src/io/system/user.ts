import { homedir, userInfo } from 'node:os';

/** The name of the user who runs this process. A user id without a name, as in many containers, gives `uid-1234`. */
export function readUserName(): string {
  try {
    return userInfo().username;
  } catch (error) {
    const uid = process.getuid?.();
    // Windows has no user ids, so this is another error.
    if (uid === undefined) throw error;
    return `uid-${uid}`;
  }
}

/** `HOME`, or else the user's entry in the system. A user id without a name may have neither. */
export function findHomeFolder(): string | undefined {
  try {
    return homedir();
  } catch {
    return undefined;
  }
}
