import type { Server } from "./server.ts";

export const rabbitmq: Server = {
  program: /\brabbitmq-server\b/,
  toFlush: "RabbitMQ needs quorum queues and publisher confirms",
  data: [{ variables: ["RABBITMQ_MNESIA_DIR", "RABBITMQ_MNESIA_BASE"] }],
};
