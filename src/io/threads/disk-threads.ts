/**
 * Gives Node more threads for disk calls, so that several members can be served at once. A call keeps its thread until
 * the disk answers. With Node's default of four threads, four hanging calls to one dead disk would block all others.
 * Must run before the first disk call. Does not override a `UV_THREADPOOL_SIZE` that the user set.
 */
export function enlargeDiskThreadPool(environment: NodeJS.ProcessEnv): void {
  environment['UV_THREADPOOL_SIZE'] ??= '32';
}
