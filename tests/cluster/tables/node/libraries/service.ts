#!/usr/bin/env node
// service.ts: a correct service that uses common libraries. Each run of a method logs a line.
import { TZDate } from '@date-fns/tz';
import { addDays, format } from 'date-fns';
import throttle from 'lodash/throttle';
import log4js from 'log4js';
import { LRUCache } from 'lru-cache';
import pino from 'pino';
import { Refused, command, query, startServing, table } from 'raftcs';
import winston from 'winston';
import { z } from 'zod';

const folder = process.env.SHOP_LOGS;
const audit = pino(pino.destination({ dest: `${folder}/pino.log`, sync: false }));
log4js.configure({ appenders: { file: { type: 'file', filename: `${folder}/log4js.log` } },
  categories: { default: { appenders: ['file'], level: 'info' } } });
const output = pino();
const progress = throttle((id: number) => output.info(`reached order ${id}`), 100);

export default class Shop {
  static service = { id: 'org.example.shop', timeoutMs: 60000 };

  orders = table('int', { email: 'str', due: 'timestamp' });

  schema = z.object({ email: z.email() });
  log = winston.createLogger({ level: 'debug', transports: [
    new winston.transports.Console({ level: 'info' }),
    new winston.transports.File({ filename: `${folder}/winston.log` })] });
  recent = new LRUCache<string, number>({ max: 10, ttl: 50, ttlAutopurge: true,
    dispose: (id, email, reason) => reason === 'expire' && this.log.info(`forgot order ${id}`) });

  #record(run: string): void {
    audit.info({ run });
    log4js.getLogger().info(JSON.stringify({ run }));
    this.log.debug('ran', { run });
  }

  order = command({ args: { id: 'int', email: 'str' } }, (ctx, { id, email }) => {
    this.#record(`order ${id}`);
    const parsed = this.schema.safeParse({ email });
    if (!parsed.success) throw new Refused(1, 'not an address');
    // Summer time begins during this day.
    const due = addDays(new TZDate(2024, 2, 30, 12, 'Europe/Oslo'), 1);
    this.orders.set(id, { ...parsed.data, due });
    this.recent.set(email, id);
    progress(id);
  });

  due = query({ args: { id: 'int', zone: 'str' }, result: 'str' }, (ctx, { id, zone }) => {
    this.#record(`due ${id}`);
    return format(new TZDate(this.orders.at(id).due, zone), 'yyyy-MM-dd HH:mm');
  });

  count = query({ result: 'int' }, () => this.orders.size);
}

if (require.main === module) startServing(Shop);
