FROM node:24-slim
WORKDIR /app
COPY package*.json ./
RUN npm install --no-audit --no-fund && rm -rf /root/.npm
COPY app.mjs ./
USER node
CMD ["node", "app.mjs"]
