import { type Methods, Refusal } from './refusal.ts';

/** The tasks that a node can pause, and the name of each in `getinfo`, where it has one. */
const TASKS = {
  incoming: 'incomingpaused',
  mining: 'miningpaused',
  offchain: 'offchainpaused',
  reaccepting: undefined,
  chunks: undefined,
} as const;
type Task = keyof typeof TASKS;

/** Implements `pause` and `resume` with a real node's lenient parsing, and their flags in `getinfo`. */
export function createPauseState(): {
  readonly methods: Methods;
  readonly shown: () => Readonly<Record<string, boolean>>;
} {
  const paused = new Set<Task>();
  const parseTasks = (text: unknown): Task[] => {
    if (typeof text !== 'string')
      throw new Refusal(-1, `value is type ${Array.isArray(text) ? 'array' : 'int'}, expected str`);
    // Words of up to four characters are ignored, and a prefix of a task name matches.
    const words = text.split(',').filter((word) => word.length > 4);
    const tasks = words.map((word) => (Object.keys(TASKS) as Task[]).find((task) => task.startsWith(word)));
    const known = tasks.flatMap((task) => task ?? []);
    if (known.length === 0 || known.length < tasks.length) throw new Refusal(-8, 'Invalid task');
    return known;
  };
  return {
    methods: {
      pause: (text) => {
        for (const task of parseTasks(text)) paused.add(task);
        return 'Paused';
      },
      resume: (text) => {
        for (const task of parseTasks(text)) paused.delete(task);
        return 'Resumed';
      },
    },
    shown: () =>
      Object.fromEntries(
        Object.entries(TASKS).flatMap(([task, name]) => (name === undefined ? [] : [[name, paused.has(task as Task)]])),
      ),
  };
}
