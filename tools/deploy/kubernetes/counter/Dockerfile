FROM node:26-bookworm-slim
# The test adds node_modules to this directory.
COPY . /opt/counter
CMD ["node", "/opt/counter/server.mjs"]
