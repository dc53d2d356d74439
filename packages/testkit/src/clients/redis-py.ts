/** Provides Python with redis-py, the most common Python client. */
import { type PythonEnvironment, pythonEnvironment } from '../python-environment.ts';

export function redisPyEnvironment(): PythonEnvironment {
  return pythonEnvironment('redis-py', '6.4.0', 'redis');
}
