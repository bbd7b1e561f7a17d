/** A test in Fargate ends before the next day's starts, and before its hold on the backup expires. */
export const MAX_TASK_HOURS = 23;

/** The largest disk that Fargate gives a task. */
export const MAX_TASK_DISK_GIB = 200;

/** How long a Lambda reads a component's files. Of its 15 minutes, two are reserved for startup and the response. */
export const MAX_OPEN_MINUTES = 13;
