"""The algorithm of the Kubernetes HorizontalPodAutoscaler as pure functions: pods and metrics in, replica count out.

It follows Kubernetes' ``pkg/controller/podautoscaler`` (``replica_calculator.go``, ``horizontal.go``) and its
documentation, "Horizontal Pod Autoscaling", "Algorithm details". Quantities are whole thousandths (millicores,
millibytes), rounded where Kubernetes rounds, because its decisions depend on that.
"""
