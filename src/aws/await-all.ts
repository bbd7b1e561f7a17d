/** Like `Promise.all`, but the first failure aborts `failed` and is thrown only after every task has settled. */
export async function awaitAllAndAbortOnFailure<const Tasks extends readonly Promise<unknown>[]>(
  tasks: Tasks,
  failed: AbortController,
) {
  for (const task of tasks) task.catch((error) => failed.abort(error));
  await Promise.allSettled(tasks);
  if (failed.signal.aborted) throw failed.signal.reason;
  return Promise.all(tasks);
}
