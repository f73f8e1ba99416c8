# The settings that Celery's manual gives for tasks that must not be lost.
broker_url = "amqp://guest:guest@queue//"
broker_transport_options = {"confirm_publish": True}
broker_connection_max_retries = None
task_acks_late = True
task_reject_on_worker_lost = True
result_backend = "file:///results"
