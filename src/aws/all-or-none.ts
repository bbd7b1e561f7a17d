/** All results. If one task fails, waits for the others to end and throws the first failure. */
export async function allOrNone<const Tasks extends readonly Promise<unknown>[]>(
  tasks: Tasks,
  failed: AbortController,
) {
  for (const task of tasks) task.catch((error) => failed.abort(error));
  await Promise.allSettled(tasks);
  if (failed.signal.aborted) throw failed.signal.reason;
  return Promise.all(tasks);
}
