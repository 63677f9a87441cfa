"""jobs.py as a Celery app. Its only setting is a node's address."""

from celery import Celery

import jobs

app = Celery()
square = app.task(jobs.square)
